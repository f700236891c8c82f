"""Downloads one video: first its media, then its other parts."""
import itertools
import os
import re

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import TransportError  # type: ignore[import-untyped]

from .attachments import attachments_of, download_attachments
from .client import Paced, Several
from .events import say, wait_for_node
from .failures import fail
from .hooks import add_missed_hooks
from .lists import about, names_of, tell_item, videos
from .metadata import clean_metadata
from .originals import MAX_OTHER_AUDIO, other_audio
from .parts import files_of, parts_of, whole_of
from .resume import DownloadRecord, Replaced
from .values import Info, moment, number, text


def fetch(ydl: Paced, url: str) -> None:
    try:
        info = read(ydl, url)
    except Several as several:
        # A list of uploads does not show how many parts each video has.
        entries = videos(ydl, several.entries)
        for entry in itertools.islice(entries, ydl.order.max_items):
            tell_item(ydl, entry)
        if next(entries, None):
            return fail('refused', f'This link has more than {ydl.order.max_items} videos. Archive it as a list of its own.')
        return fail('parts', several)
    if info and info.get('_type') == 'playlist':
        info = next(iter(info.get('entries') or ()), None)
    parts = parts_of(info) if info else None
    if not info or not parts:
        return fail('unsupported', 'There is no video at this URL.')
    wait_for_node(t='names', names=names_of(ydl, info), about=about(info))
    if refused := refusal(ydl, info, parts):
        ydl.announced_start = moment(info.get('release_timestamp')) or ydl.announced_start
        return fail(*refused, at=ydl.announced_start if refused[0] == 'not_yet' else None)
    add_missed_hooks(ydl, info)
    folder = ydl.order.folder
    whole = whole_of(ydl, info, parts)
    media = download(ydl, parts)
    if not all(files and all(map(os.path.isfile, files)) for files in media):
        return fail('refused', 'yt-dlp finished without creating a file.')
    info_file = clean_metadata(folder, parts[0].get('infojson_filename'), whole)
    attachments = attachments_of(ydl, parts, info_file)
    gaps = [gap for part, gap in ydl.gaps.parts.items() if ydl.order.wants(part)]
    say(t='done', media=[[os.path.relpath(file, folder) for file in files] for files in media], info=info_file,
        missing=[*gaps, *({'part': one.part, 'language': one.language} for one in attachments)])
    return download_attachments(ydl, attachments, number(parts[0].get('comment_count')) or 0)


def download(ydl: Paced, parts: list[Info]) -> list[list[str]]:
    """Writes info.json and downloads the media, unless only the details are wanted. Returns the files of each part."""
    # At this point the formats are chosen, and encrypted ones are excluded. This setting now only keeps video and audio in
    # separate files, as the site sent them. Without it, yt-dlp fails because it has no ffmpeg.
    ydl.params['allow_unplayable_formats'] = True
    # The node enforces the size limit. yt-dlp would apply it to each part, and report a part that is too large as missing.
    ydl.params['max_filesize'] = None
    ydl.params.update(writesubtitles=False, writeautomaticsub=False, writethumbnail=False, write_all_thumbnails=False)
    ydl.downloads, ydl.paced = True, False
    ydl.on_progress = lambda status: show_progress(status, parts)
    if ydl.params.get('skip_download'):
        download_parts(ydl, parts)
        return []
    ydl.record = DownloadRecord(ydl.order.folder, parts)
    for _ in range(2):
        try:
            return download_parts(ydl, parts)
        except Replaced:
            ydl.record.start_again()
    raise TransportError('The site replaced the file during its download.')


def download_parts(ydl: Paced, parts: list[Info]) -> list[list[str]]:
    name = ydl.params['outtmpl']['default']
    for index, part in enumerate(parts):
        ydl.params['outtmpl']['default'] = f'part{index + 1}-{name}' if index else name
        try:
            ydl.process_info(part)
        finally:
            ydl.params['outtmpl']['default'] = name
    media = [[file['filepath'] for file in files_of(part) if file.get('filepath')] for part in parts]
    if ydl.params.get('allow_multiple_audio_streams') and len(parts) == 1 and not ydl.params.get('skip_download'):
        dubs = other_audio(ydl.dubs)
        if skipped := ', '.join(file['language'] for file in dubs[MAX_OTHER_AUDIO:]):
            ydl.report_warning(f'The node stores {MAX_OTHER_AUDIO} further audio languages, and leaves out these: {skipped}.')
        for file in dubs[:MAX_OTHER_AUDIO]:
            path = utils.replace_extension(parts[0]['_filename'], f'audio-{file["language"]}.{file["ext"]}', parts[0].get('ext'))
            ydl.dl(path, {'id': parts[0]['id'], 'protocol': utils.determine_protocol(file), **file})
            media[0].append(path)
    return media


def read(ydl: Paced, url: str) -> Info | None:
    info: Info | None = ydl.extract_info(url, download=False)
    if info and ydl.params.get('ignore_no_formats_error') and info.get('_type') in (None, 'video') and not info.get('fulltitle'):
        # If only the ID is known, the site does not have this video. The second attempt returns the reason.
        ydl.params['ignore_no_formats_error'] = False
        info = ydl.extract_info(url, download=False)
    return info


def is_unfinished_stream(info: Info) -> bool:
    if info.get('live_status') == 'post_live' and info.get('extractor_key') == 'Youtube':
        # Some formats of a stream that just ended cover only its end.
        return any('Last 2 hours' in str(file.get('format_note')) for file in files_of(info))
    return info.get('live_status') in ('is_live', 'is_upcoming', 'post_live')


def refusal(ydl: Paced, info: Info, parts: list[Info]) -> tuple[str, str] | None:
    """The reason not to download a video, as a kind and a message. None if there is no reason."""
    if any(map(is_unfinished_stream, parts)):
        return 'not_yet', 'This is a live stream that has not ended yet.'
    files = list(itertools.chain.from_iterable(map(files_of, parts)))
    if ydl.is_preview or (files and all(re.search(r'(?:^|[-_ ])preview$', text(file.get('format_id')) or '', re.IGNORECASE) for file in files)):
        return 'login', 'The site shows only a preview without an account that has access to the video.'
    if unwanted := ydl._match_entry({**info, '_type': 'video'}):
        return 'unwanted', unwanted
    size = sum(file.get('filesize') or file.get('filesize_approx') or 0 for file in files)
    if ydl.params.get('max_filesize') and size > ydl.params['max_filesize']:
        return 'unwanted', f'the video has about {size} bytes, which is above the limit'
    return None


def show_progress(status: Info, parts: list[Info]) -> None:
    info = status.get('info_dict') or {}
    files = sum(len(files_of(part)) for part in parts) if len(parts) > 1 else len(info.get('requested_formats') or ()) or 1
    if status.get('status') not in ('downloading', 'finished'):
        return
    say(t='progress', file=os.path.basename(status.get('filename') or ''), bytes=status.get('downloaded_bytes') or 0,
        total=status.get('total_bytes') or status.get('total_bytes_estimate'), files=files,
        part=status.get('fragment_index'), parts=status.get('fragment_count'))
