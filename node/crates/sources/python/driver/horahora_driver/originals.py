"""Makes yt-dlp choose the creator's own video and audio, and detects formats that a site withholds."""
import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]

from .values import Info, moment, number

if TYPE_CHECKING:
    from .client import Paced

# YouTube's suffix for formats that it enlarged with AI.
UPSCALED = '-sr'
# Maximum number of further audio tracks. The node makes renditions of eight in all.
MAX_OTHER_AUDIO = 7
# By extractor: whether a JSON response of its site offers only a preview. The plugin checks Bilibili's ordinary videos.
PREVIEWS: dict[str, Callable[[object], object]] = {
    'BiliBiliBangumi': lambda data: {'PLAY_PREVIEW', 'preview'}.intersection(utils.traverse_obj(data, (
        (None, 'raw'), (None, 'data'), (None, 'result'), ('play_video_type', ('play_check', 'play_detail')), {str}))),
    'Medici': lambda data: utils.traverse_obj(data, (
        'video', {dict}, {lambda video: video['is_limited_by_user_access'] and not video.get('is_full_video')})),
    'NewsPicks': lambda data: utils.traverse_obj(data, (
        'props', 'pageProps', 'fragment', 'movie', {dict}, {lambda movie: movie['viewable'] == 'PARTIAL_FREE' and not movie.get('canWatch')})),
}


def has_video(file: Info) -> bool:
    return file.get('vcodec') != 'none'


def has_audio(file: Info) -> bool:
    return file.get('acodec') != 'none'


def short_side(file: Info) -> float:
    return min(filter(None, (number(file.get('width')), number(file.get('height')))), default=0)


def language_rank(file: Info) -> float:
    rank = number(file.get('language_preference'))
    return -1 if rank is None else rank


def remove_substitutes(info: Info) -> list[Info]:
    """Removes upscaled and dubbed formats, which yt-dlp would prefer if they are larger or have a better codec. Returns the dubbed
    ones."""
    formats: Any = info.get('formats')
    if not isinstance(formats, list) or not all(isinstance(file, dict) for file in formats):
        return []

    def keep(wanted: list[Info]) -> list[Info]:
        # A substitute is better than no video at all.
        kept: list[Info] = wanted if any(has_video(file) and short_side(file) for file in wanted) or not any(map(short_side, formats)) else formats
        return kept

    formats = keep([file for file in formats if not str(file.get('format_id')).endswith(UPSCALED) or info.get('extractor_key') != 'Youtube'])
    original: Info = max(filter(has_audio, formats), key=language_rank, default={})
    dubs = [file for file in formats if has_audio(file) and 0 < language_rank(original) > language_rank(file)
            and file.get('language') != original.get('language')]
    info['formats'] = keep([file for file in formats if not any(file is dub for dub in dubs)])
    return dubs


def other_audio(dubs: list[Info]) -> list[Info]:
    """The best audio file of each further language, the preferred ones first."""
    files = [file for file in dubs if not has_video(file) and not file.get('has_drm') and re.fullmatch(r'[\w-]+', str(file.get('language') or ''))]
    files.sort(key=lambda file: (number(file.get('quality')) or 0, number(file.get('tbr')) or 0))
    best = {file['language']: file for file in files}
    return sorted(best.values(), key=language_rank, reverse=True)


def withheld_formats(announced: list[Info], extracted: list[Info], max_height: float | None) -> str | None:
    """Describes better formats that YouTube announces, but for which it gives no URL. None if there are none."""
    announced = [file for file in announced if not file.get('drmFamilies') and file.get('type') != 'FORMAT_STREAM_TYPE_OTF']
    best = max(map(short_side, announced), default=0)
    available = max((short_side(file) for file in extracted if has_video(file)), default=0)
    is_enough = available >= min(best, max_height or best)
    # The only format that remains then has audio of low quality, often in a dubbed language.
    lacks_audio = any(file.get('audioQuality') for file in announced) and all(str(file.get('format_id')) == '18' for file in extracted if has_audio(file))
    if is_enough and not lacks_audio:
        return None
    return f'The site has {best:.0f}p with separate audio, but gave only {available:.0f}p.'


def lacks_subtitles(announced: list[Info], info: Info) -> bool:
    """Whether YouTube announces more tracks than its extractor returns. That drops the tracks which need a PO token."""
    written = {track.get('vssId') or track.get('languageCode') for track in announced if track.get('kind') != 'asr'} - {None}
    has_captions = any(track.get('kind') == 'asr' for track in announced)
    return len(written) > len(set(info.get('subtitles') or ()) - {'live_chat'}) or (has_captions and not info.get('automatic_captions'))


def watch_previews(ydl: 'Paced', extractor: InfoExtractor, is_preview: Callable[[object], object]) -> None:
    """The result of an extractor does not show that it is a preview, so this reads the site's responses."""
    parse = extractor._parse_json

    def read_json(*args: object, **kwargs: object) -> object:
        data = parse(*args, **kwargs)
        ydl.is_preview |= bool(is_preview(data))
        return data

    extractor._parse_json = read_json


def watch_niconico(ydl: 'Paced', extractor: InfoExtractor) -> None:
    """Marks a hidden video as private. yt-dlp calls every video public that needs no payment, also one that only its owner gets.
    This is no plugin, because yt-dlp goes on without a plugin whose import fails."""
    parse, extract = extractor._parse_json, extractor.extract
    is_hidden = False

    def read_json(*args: object, **kwargs: object) -> object:
        nonlocal is_hidden
        data = parse(*args, **kwargs)
        is_hidden |= bool(utils.traverse_obj(data, ('data', 'video', 'isPrivate', {bool})))
        ydl.has_details |= bool(utils.traverse_obj(data, ('data', 'video', 'title')))
        return data

    def extract_with_availability(url: str) -> Info | None:
        nonlocal is_hidden
        is_hidden = False
        info: Info | None = extract(url)
        # A later yt-dlp may rename the property.
        if info and is_hidden and getattr(extractor, 'is_logged_in', True):
            info['availability'] = 'private'
        return info

    extractor._parse_json, extractor.extract = read_json, extract_with_availability


def max_height_of(options: Info) -> float | None:
    """The limit for the resolution in yt-dlp's option `-S res:HEIGHT`."""
    return next((number(field[4:]) for field in options.get('format_sort') or () if field.startswith('res:')), None)


def watch_youtube(ydl: 'Paced', extractor: InfoExtractor) -> None:
    """Adds checks to YouTube's extractor that need more than its result."""
    extract = extractor.extract
    player_responses: Any = getattr(extractor, '_extract_player_responses', None)

    def extract_original(url: str) -> Info | None:
        ydl.announced_formats, ydl.announced_tracks = [], []
        info: Info | None = extract(url)
        # attachments.py needs this private key to load the comments after the media.
        if info and info.get('__post_extractor'):
            ydl.gaps.compared.add('comments')
        if info and info.get('_type') == 'url' and info.get('id') not in (None, extractor.get_temp_id(url)):
            extractor.raise_login_required('This video requires payment to watch, and the site offers only its trailer')
        if info and info.get('formats') and (withheld := withheld_formats(ydl.announced_formats, info['formats'], max_height_of(ydl.params))):
            ydl.gaps.add('formats', 'forbidden', withheld)
        if info and info.get('formats') and lacks_subtitles(ydl.announced_tracks, info):
            ydl.gaps.add('subtitles', 'forbidden', 'The site lists subtitles that it did not give. They may need a PO token.')
        return info

    def read_responses(*args: object, **kwargs: object) -> Any:
        result = player_responses(*args, **kwargs)
        responses = utils.traverse_obj(result, (0, ..., {dict}))
        if responses:
            ydl.gaps.compared.update(('formats', 'subtitles'))
        ydl.has_details = bool(utils.get_first(responses, ('videoDetails', 'title')))
        ydl.announced_formats = utils.traverse_obj(responses, (..., 'streamingData', 'adaptiveFormats', ..., {dict}))
        ydl.announced_tracks = utils.traverse_obj(responses, (
            lambda _, response: response['streamingData'], 'captions', 'playerCaptionsTracklistRenderer', 'captionTracks',
            lambda _, track: track['baseUrl']))
        ydl.announced_start = moment(utils.get_first(responses, (
            'playabilityStatus', 'liveStreamability', 'liveStreamabilityRenderer', 'offlineSlate', 'liveStreamOfflineSlateRenderer',
            'scheduledStartTime'))) or utils.parse_iso8601(utils.get_first(responses, (
                'microformat', 'playerMicroformatRenderer', 'liveBroadcastDetails', 'startTimestamp')))
        return result

    extractor.extract = extract_original
    # A later yt-dlp may rename this private method. Downloads go on then, and hooks.py names the gap.
    if player_responses:
        extractor._extract_player_responses = read_responses
