"""Downloads what belongs to a video besides its media: thumbnail, subtitles, captions, danmaku, comments and chat. The events call each
of them a part. A part that fails does not affect the others."""
import functools
import os
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, NamedTuple

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.networking import Request  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import HTTPError, TransportError  # type: ignore[import-untyped]

from .events import say
from .failures import details_of, failure_of_part, kind_of
from .metadata import clean_metadata
from .parts import join_texts
from .values import Info

if TYPE_CHECKING:
    from .client import Paced

# yt-dlp offers these as subtitles.
PART_OF_TRACK = {'comments': 'danmaku', 'danmaku': 'danmaku', 'danmaku_segments': 'danmaku', 'live_chat': 'chat'}
ORIGINAL_CAPTIONS = '-orig'
# Comments from this number on take several requests. With `--hurry`, they are left to a later run.
MANY_COMMENTS = 100
MAX_THUMBNAIL_BYTES = 32 << 20
# The chat of a long, popular stream has some hundred megabytes.
MAX_TEXT_BYTES = 1 << 30
# Number of failures in a row after which the other thumbnails or subtitles are not requested, because the site probably refuses all.
MAX_FAILURES = 3


class Attachment(NamedTuple):
    part: str
    language: str | None
    # Returns the files as [language, format, path].
    download: Callable[[], list[list[str]]]


def attachments_of(ydl: 'Paced', parts: list[Info], info_file: str | None) -> list[Attachment]:
    """The wanted parts of a video, the quickest first."""
    first, found = parts[0], []
    if ydl.requested.get('writethumbnail') and first.get('thumbnails'):
        found.append(Attachment('thumbnail', None, functools.partial(download_thumbnail, ydl, first)))
    for name in dict.fromkeys(name for part in parts for name in part.get('requested_subtitles') or ()):
        part = PART_OF_TRACK.get(name, 'subtitles')
        found.append(Attachment(part, name if part == 'subtitles' else None, functools.partial(download_track, ydl, parts, name, name)))
    if ydl.requested.get('writesubtitles') and (name := add_captions(first)):
        language = name.removesuffix(ORIGINAL_CAPTIONS)
        found.append(Attachment('captions', language, functools.partial(download_track, ydl, parts, name, language)))
    if first.get('__post_extractor') and info_file:
        found.append(Attachment('comments', None, functools.partial(download_comments, ydl, first['__post_extractor'], info_file)))
    return sorted((one for one in found if ydl.order.wants(one.part, one.language)), key=lambda one: one.part == 'chat')


def download_attachments(ydl: 'Paced', attachments: list[Attachment], comment_count: float) -> None:
    ydl.params.update(retries=1, continuedl=False)
    ydl.on_progress = limit_text
    failures: list[Info] = []
    for part, language, download in attachments:
        if ydl.order.hurry and (part == 'chat' or (part == 'comments' and comment_count > MANY_COMMENTS)):
            continue
        if part == 'subtitles' and len(failures) >= MAX_FAILURES:
            say(t='part', part=part, language=language, files=[], **failures[-1])
            continue
        say(t='fetching', part=part)
        ydl.paced = part in ('comments', 'chat')
        failure: Info
        try:
            files, failure = download(), {}
        except Exception as error:  # noqa: BLE001 - the video is archived without this part
            files, failure = [], failure_of_part(error)
        if part == 'comments' and (gap := ydl.gaps.parts.get(part)):
            failure = {'kind': gap['kind'], 'details': gap['details']}
        if part == 'subtitles':
            failures = [*failures, failure] if failure.get('kind') in ('rate_limited', 'transient') else []
        say(t='part', part=part, language=language, files=[[name, form, os.path.relpath(path, ydl.order.folder)] for name, form, path in files], **failure)


def limit_text(status: Info) -> None:
    if (status.get('downloaded_bytes') or 0) > MAX_TEXT_BYTES:
        raise utils.ExtractorError(f'The file is larger than {MAX_TEXT_BYTES >> 20} MiB.', expected=True)


def download_thumbnail(ydl: 'Paced', info: Info) -> list[list[str]]:
    """Downloads the best thumbnail that exists. Extractors also list sizes that a video may not have."""
    failures: list[Exception] = []
    for picture in reversed(info['thumbnails']):
        try:
            with ydl.urlopen(Request(picture['url'], headers=picture.get('http_headers') or {})) as response:
                data = response.read(MAX_THUMBNAIL_BYTES + 1)
            if not 0 < len(data) <= MAX_THUMBNAIL_BYTES:
                raise utils.ExtractorError('The thumbnail is empty or too large.', expected=True)
            form = picture.get('ext') or utils.determine_ext(picture['url'], 'jpg')
            path = utils.replace_extension(ydl.prepare_filename(info), f'thumbnail.{form}' if form == info.get('ext') else form, info.get('ext'))
        except Exception as error:  # noqa: BLE001 - a smaller thumbnail may work
            if not (isinstance(error, HTTPError) and error.status in (404, 410)):
                failures.append(error)
            # A smaller thumbnail must not replace an archived one only because the site fails for a moment.
            if len(failures) >= (1 if ydl.order.best_thumbnail else MAX_FAILURES):
                break
            continue
        with open(path, 'wb') as file:
            file.write(data)
        return [['', form, path]]
    if failures:
        raise failures[0]
    return []


def add_captions(info: Info) -> str | None:
    """Adds the automatic captions in the original language to the requested subtitles, and returns the name of their track. All other
    languages are translations, which sites limit strictly."""
    def base(language: object) -> str:
        return str(language).split('-')[0].lower()

    offered = {name: files for name, files in (info.get('automatic_captions') or {}).items() if files and 'tlang=' not in str(files[0].get('url'))}
    names = [name for name in offered if name.endswith(ORIGINAL_CAPTIONS)] or list(offered)
    # Each dubbed audio track has captions of its own.
    names = names if len(names) == 1 else [name for name in names if base(name) == base(info.get('language'))]
    requested = info['requested_subtitles'] = info.get('requested_subtitles') or {}
    if not names or base(names[0]) in map(base, requested):
        return None
    files = offered[names[0]]
    name: str = names[0].removesuffix(ORIGINAL_CAPTIONS) + ORIGINAL_CAPTIONS
    requested[name] = next((file for file in files if file.get('ext') == 'vtt'), files[-1])
    return name


def download_track(ydl: 'Paced', parts: list[Info], name: str, language: str) -> list[list[str]]:
    """Downloads one text track of all parts of a video, and joins the files."""
    def texts_of(info: Info) -> Iterator[tuple[str, str, str]]:
        track = (info.get('requested_subtitles') or {}).get(name)
        if not track:
            return
        form = track.get('ext') or 'txt'
        path = utils.subtitles_filename(info['_filename'], name, form, info.get('ext'))
        if track.get('data') is not None:
            with open(path, 'w', encoding='utf-8', newline='') as file:
                file.write(track['data'])
        else:
            if not ydl.paced:
                ydl.leave(track.get('url'))
            ydl.dl(path, {'http_headers': info.get('http_headers'), **track}, subtitle=True)
        if not os.path.isfile(path) or not os.path.getsize(path):
            raise utils.ExtractorError('The site sent an empty file.', expected=True)
        yield language, form, path

    return join_texts(parts, texts_of)


def download_comments(ydl: 'Paced', extract: Callable[[], Info], info_file: str) -> list[list[str]]:
    """Adds the comments to info.json. Those that arrived before a failure are added as well."""
    ydl.params['ignoreerrors'], ydl.ignored, ydl.failed, ydl.exhausted = True, None, None, None
    try:
        clean_metadata(ydl.order.folder, os.path.join(ydl.order.folder, info_file), extract() or {})
    finally:
        ydl.params['ignoreerrors'] = False
    if ydl.ignored:
        raise ydl.ignored
    # Many extractors take a failed page for the end of the list. Some sites do end it with 404.
    if ydl.failed and kind_of(ydl.failed) in ('rate_limited', 'transient', 'forbidden'):
        raise ydl.failed
    if ydl.exhausted:
        raise TransportError(details_of(ydl.exhausted))
    return []
