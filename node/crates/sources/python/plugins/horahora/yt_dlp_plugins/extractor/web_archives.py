"""Finds a video of another site in the Wayback Machine, or in the item that tubeup made of it on archive.org.

The node asks for `https://archive.org/#horahora=SITE:ID`. `webpage_url` of the result is the place of the copy. yt-dlp's extractor
for items cannot be used: it reports the item's uploader and date as those of the video.
"""
import math
import re
import urllib.parse
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import HTTPError  # type: ignore[import-untyped]
from yt_dlp.utils import (  # type: ignore[import-untyped]
    MEDIA_EXTENSIONS,
    ExtractorError,
    clean_html,
    determine_ext,
    float_or_none,
    int_or_none,
    traverse_obj,
    unified_strdate,
    url_or_none,
)

# sources/src/web_archives.rs recognises these words.
MISS = 'The video does not exist in the web archives'
# The file is read into memory, and anybody can upload one.
MAX_INFO_BYTES = 64 << 20
# Other fields of an uploaded info.json could make yt-dlp request any address.
DETAILS = {
    **{name: (name, {str}) for name in ('title', 'description', 'uploader', 'uploader_id', 'channel', 'channel_id', 'availability')},
    **{name: (name, {int_or_none}) for name in ('timestamp', 'view_count', 'like_count', 'age_limit')},
    **{name: (name, {url_or_none}) for name in ('uploader_url', 'channel_url')},
    'upload_date': ('upload_date', {unified_strdate}),
    'duration': ('duration', {float_or_none}),
    'tags': ('tags', ..., {str}),
    'chapters': ('chapters', lambda _, chapter: chapter['start_time'] >= 0, {
        'title': ('title', {str}),
        **{name: (name, {float_or_none}) for name in ('start_time', 'end_time')},
    }),
}
COMMENTS = ('comments', ..., {
    **{name: (name, {str}) for name in ('text', 'html', 'author')},
    **{name: (name, {str, int}) for name in ('id', 'parent', 'author_id')},
    **{name: (name, {int_or_none}) for name in ('timestamp', 'like_count')},
    'author_is_uploader': ('author_is_uploader', {bool}),
})
# Ends of file names, with the track and its format. Danmaku come first, so that a request limit hits them last.
TEXT_TRACKS = (r'\.(comments|danmaku|live_chat)\.(json|xml)$', r'\.([A-Za-z0-9_-]{2,30})\.(vtt|srt|ass|ttml)$')
# Two encodings of one video differ by less.
MAX_DURATION_DIFFERENCE_S = 3


def has_track(formats: list[dict[str, Any]], codec: str) -> bool:
    return any(file.get(codec) != 'none' for file in formats)


def text_tracks(addresses: list[str]) -> dict[str, list[dict[str, Any]]]:
    tracks: dict[str, list[dict[str, Any]]] = {}
    for pattern in TEXT_TRACKS:
        for address in addresses:
            if found := re.search(pattern, address):
                tracks.setdefault(found[1], []).append({'url': address, 'ext': found[2]})
    return tracks


class HorahoraWebArchivesIE(InfoExtractor):  # type: ignore[misc]
    IE_DESC = False
    _VALID_URL = r'https://archive\.org/#horahora=(?P<site>[^:]+):(?P<id>.+)'

    def _real_extract(self, url: str) -> dict[str, Any]:
        site, video = self._match_valid_url(url).group('site', 'id')
        key, extractor = next(((key, ie) for key, ie in self._downloader._ies.items() if key.lower() == site), (None, None))
        if not extractor:
            raise ExtractorError(MISS, expected=True)
        # Plugins add their name to that of the extractor.
        name = extractor.IE_NAME.partition('+')[0]
        found = outage = None
        try:
            found = self._from_wayback(video) if site == 'youtube' else None
        except ExtractorError as error:
            outage = error
        try:
            item = self._from_item(name, site, video)
            if item and (not found or (self._is_better(item, found, video) and self._working(item['formats'], video))):
                found = item
        except ExtractorError as error:
            outage = error
        if not found:
            raise outage or ExtractorError(MISS, expected=True)
        return {**found, 'id': video, 'extractor': name, 'extractor_key': key}

    def _from_wayback(self, video: str) -> dict[str, Any] | None:
        try:
            found = self._downloader.get_info_extractor('YoutubeWebArchive').extract(f'ytarchive:{video}')
        except ExtractorError as error:
            if 'not archived or indexed' in error.orig_msg or (isinstance(error.cause, HTTPError) and error.cause.status == 404):
                return None
            raise
        page = f'https://web.archive.org/web/2/https://www.youtube.com/watch?v={video}'
        formats = self._working(found.get('formats') or [], video)
        if not has_track(formats, 'vcodec'):
            return None
        return {**found, 'title': found.get('title') or video, 'webpage_url': page, 'formats': formats}

    def _working(self, formats: list[dict[str, Any]], video: str) -> list[dict[str, Any]]:
        """The formats whose files exist. Fails if an outage leaves no video or no audio track."""
        working, outage = [], None
        for file in formats:
            try:
                self._request_webpage(file['url'], video, note=False, headers={'Range': 'bytes=0-0'}).close()
                working.append(file)
            except ExtractorError as error:
                if not (isinstance(error.cause, HTTPError) and error.cause.status in (403, 404, 410, 416)):
                    outage = error
        if outage and not (has_track(working, 'vcodec') and has_track(working, 'acodec')):
            raise outage
        return working

    def _is_better(self, item: dict[str, Any], wayback: dict[str, Any], video: str) -> bool:
        """Anybody can upload an item, so it needs a known advantage within the limits of the request."""
        def rank(found: dict[str, Any]) -> tuple[bool, float, bool]:
            sides = [min(file['height'], file.get('width') or math.inf) for file in found['formats'] if file.get('height')]
            return has_track(found['formats'], 'acodec'), max(sides, default=math.inf), found['title'] != video

        (file,) = item['formats']
        max_side = next((int_or_none(field[4:]) for field in self.get_param('format_sort') or () if field.startswith('res:')), None)
        durations = item.get('duration') or 0, wayback.get('duration') or 0
        if not file['height'] or (all(durations) and abs(durations[0] - durations[1]) > MAX_DURATION_DIFFERENCE_S):
            return False
        fits = rank(item)[1] <= (max_side or math.inf) and (file['filesize'] or 0) <= (self.get_param('max_filesize') or math.inf)
        return fits and rank(item) > rank(wayback)

    def _from_item(self, name: str, site: str, video: str) -> dict[str, Any] | None:
        identifier = re.sub(r'[^\w-]', '-', f'{name}-{video}', flags=re.ASCII)
        # The answer for an unknown item is an empty object.
        item = self._download_json(f'https://archive.org/metadata/{identifier}', video)
        if traverse_obj(item, 'error'):
            raise ExtractorError(f'archive.org could not read the item {identifier}', expected=True)
        files = traverse_obj(item, ('files', lambda _, file: file['source'] == 'original' and file['name'] and not file.get('private')))
        files = sorted(files or (), key=lambda file: int_or_none(file.get('size')) or 0, reverse=True)

        def address(file: dict[str, Any]) -> str:
            return f'https://archive.org/download/{identifier}/{urllib.parse.quote(file["name"])}'

        def having(*extensions: str) -> list[dict[str, Any]]:
            return [file for file in files if file['name'].lower().endswith(tuple(f'.{end}' for end in extensions))]

        media = having(*MEDIA_EXTENSIONS.video) or having(*MEDIA_EXTENSIONS.audio)
        if not media:
            return None
        infos = [file for file in having('info.json') if int_or_none(file.get('size'), default=MAX_INFO_BYTES) < MAX_INFO_BYTES]
        if infos:
            info = self._parse_json(self._download_webpage(address(infos[0]), video), video, fatal=False)
            claimed = traverse_obj(info, (('extractor_key', 'extractor'), {str.lower}, any))
            # tubeup names an item after `display_id`, which is the ID in the video's link.
            if video not in (traverse_obj(info, 'id'), traverse_obj(info, 'display_id')) or claimed not in (site, name.lower()):
                return None
            details = traverse_obj(info, {**DETAILS, 'comments': COMMENTS} if self.get_param('getcomments') else DETAILS)
        elif re.search(rf'[/=]{re.escape(video)}(?![\w-])', traverse_obj(item, ('metadata', 'originalurl', {str})) or ''):
            details = traverse_obj(item, ('metadata', {
                'title': ('title', {str}),
                'description': ('description', {str}, {clean_html}),
                'uploader': ('creator', {str}),
                'upload_date': ('date', {str}, {unified_strdate}),
            }))
        else:
            return None
        pictures = [file for file in having(*MEDIA_EXTENSIONS.thumbnails) if file['name'] != '__ia_thumb.jpg']
        return {
            'title': video,
            **details,
            'webpage_url': f'https://archive.org/details/{identifier}',
            'formats': [{'url': address(media[0]), 'ext': determine_ext(address(media[0])).lower(),
                         'filesize': int_or_none(media[0].get('size')),
                         **{side: int_or_none(media[0].get(side)) for side in ('width', 'height')}}],
            'thumbnails': [{'url': address(file)} for file in pictures[:1]],
            'subtitles': text_tracks([address(file) for file in files]),
        }
