"""Runs yt-dlp and reports events as lines of JSON on standard output.

usage: driver.py list|fetch|inspect SKIP MAX_ITEMS PARENT_PID FOLDER [own options] [yt-dlp options] -- URL...
       driver.py serve          runs several jobs: see `serve`

`inspect` reports the type of each URL without contacting the site. `list` skips about SKIP videos at the start of a list if
that saves requests. `fetch` downloads to FOLDER: first the media, then the other parts (see attachments.py).

Own options:
--skip-part PART[:LANGUAGE]                does not download this part
--hurry                                    leaves out parts that take many requests
--best-thumbnail                           takes no smaller thumbnail after a failure
--newest-comments                          the node has the older comments
--danmaku-until TIME                       the node has the danmaku up to this Unix time
--danmaku-progress JSON                    continues with older danmaku; JSON is `danmaku_progress` of the last info.json

Lines:
{"t": "inspected", kind, extractor, site, id}
{"t": "source", title, count, skipped}     start of a list
{"t": "list"}                              start of a list inside the list
{"t": "item", site, id, url, names, about} a video in the list; `about` has fields of info.json
{"t": "unusable", title, reason}           an entry that cannot be archived
{"t": "anthology", bvid, parts, linked}    the parts of a video on Bilibili. `fetch` waits for the line "CID ID" of the one to take
{"t": "names", names}
{"t": "progress", file, bytes, total, files, part, parts}
{"t": "done", media, info, missing}        `media` has a list of files for each section of the video, in order.
                                           `missing` has {part, language, kind, details}; parts without `kind` follow
{"t": "fetching", part}
{"t": "part", part, language, files, kind, details}  `files` has [language, format, file]; `kind` only after a failure
{"t": "warning", message}
{"t": "failure", kind, message}
{"t": "ask", url}
{"t": "redirect", url}                     the node replies with the standard form of the URL

`names` is [[site, id], ...]: the current and earlier names of the video in yt-dlp. File names are relative to FOLDER. Before each
request to a site, the driver sends "ask" and waits for a line on standard input. It also waits after "names", because the
node may have the video already. Media files need no permission. The exit status does
not show success: only "done" (fetch) or at least one "item" (list) does. If `fetch` finds several videos, it reports them as items
and fails with "parts". The environment variable HORAHORA_YTDLP is the folder of another yt-dlp than Python's own. With
HORAHORA_INSIDE, sites can lead to this computer and its network.
"""
import argparse
import collections.abc
import fcntl
import gc
import functools
import itertools
import json
import os
import re
import select
import signal
import socket
import sys
import threading
import time
import tokenize

if os.environ.get('HORAHORA_YTDLP'):
    sys.path.insert(0, os.environ['HORAHORA_YTDLP'])
PATTERNS = Patterns(os.path.join(os.environ.get('HORAHORA_YTDLP') or sys.prefix, f'patterns.{sys.implementation.cache_tag}'))

# Without this, Cryptodome starts another program to find GMP, a faster library for numbers that yt-dlp hardly needs.
os.environ.setdefault('PYCRYPTODOME_DISABLE_GMP', '1')
# Modules stay loaded, so looking for garbage in them only takes time. In a forked process, it would also copy their memory.
gc.disable()
import yt_dlp
from yt_dlp import utils
from yt_dlp.globals import plugin_dirs
from yt_dlp.networking.exceptions import HTTPError, TransportError
from yt_dlp.plugins import load_all_plugins
gc.freeze()
gc.enable()


def take(args):
    """Sets the arguments of this run."""
    global MODE, SKIP, MAX_ITEMS, PARENT, FOLDER, ARGS, OWN_OPTIONS
    MODE, SKIP, MAX_ITEMS, PARENT, FOLDER = args[0], *(int(arg) for arg in args[1:4]), args[4]
    OWN_OPTIONS = argparse.Namespace(skip_part=[], hurry=False, best_thumbnail=False, newest_comments=False, danmaku_until=0,
                                     danmaku_progress='')
    ARGS = args[5:]
    while ARGS and ARGS[0] in ('--skip-part', '--hurry', '--best-thumbnail', '--newest-comments', '--danmaku-until', '--danmaku-progress'):
        option = ARGS.pop(0)
        if option == '--skip-part':
            OWN_OPTIONS.skip_part.append(ARGS.pop(0))
        elif option == '--danmaku-until':
            OWN_OPTIONS.danmaku_until = int(ARGS.pop(0))
        elif option == '--danmaku-progress':
            OWN_OPTIONS.danmaku_progress = ARGS.pop(0)
        else:
            setattr(OWN_OPTIONS, option[2:].replace('-', '_'), True)


def merge_extractor_args(args: list[str]) -> list[str]:
    """Makes each `--extractor-args` include the earlier ones for its extractor. yt-dlp would use only the last."""
    merged: list[str] = []
    known: dict[str, list[str]] = {}
    for arg in args:
        option, joined, value = arg.partition('=') if arg.startswith('--extractor-args=') else ('', '', arg)
        if (joined or merged[-1:] == ['--extractor-args']) and ':' in value:
            extractor, _, settings = value.partition(':')
            known.setdefault(extractor.lower(), []).append(settings)
            value = f'{extractor}:{";".join(filter(None, known[extractor.lower()]))}'
        merged.append(option + joined + value)
    return merged


def say(**event):
    sys.stdout.write(json.dumps(plain(event)) + '\n')
    sys.stdout.flush()


# Maximum number of warnings per run. A list can cause one for each video.
MAX_WARNINGS = 1_000
# yt-dlp warns that it cannot merge video and audio, which is intended.
EXPECTED_WARNING = re.compile('ffmpeg-location /nonexistent|You have requested merging')
# archive.org is slow and often fails for a moment. Its extractors would go on without the title or the thumbnail.
ARCHIVE_TIMEOUT_S = 60
ARCHIVE_RETRY_PAUSES_S = (2, 20)


class Several(Exception):
    """A URL that should be a single video leads to several ones."""

    def __init__(self, entries):
        super().__init__('this link leads to several videos')
        self.entries = entries


class Paced(yt_dlp.YoutubeDL):
    """Asks the node for permission before each request to a site, except for media files. Records what extractors leave out."""
    # Whether the download of the media has begun.
    downloads = False
    paced = True
    asking = threading.Lock()
    is_preview = False
    announced_start: float | None = None
    # The last error that `ignoreerrors` let pass.
    ignored: BaseException | None = None
    # The error of the last request, if it failed.
    failed: Exception | None = None
    # The last error for which an extractor used up its retries.
    exhausted: object = None
    record: DownloadRecord | None = None
    # The file to which plain HTTP responses are being written.
    target: str | None = None

    def __init__(self, *args: object) -> None:
        self.warnings: list[str] = []
        self.dubs: list[dict] = []
        self.announced_formats: list[dict] = []
        self.announced_tracks: list[dict] = []
        self.watched: set[str] = set()
        self.on_progress = lambda status: None
        super().__init__(*args)
        self.requested = dict(self.params)
        self.add_progress_hook(lambda status: self.on_progress(status))

    @functools.cached_property
    def gaps(self) -> Gaps:
        return Gaps(lambda part: MODE == 'fetch' and is_wanted(part), failure_of_part, max_height_of(self.params), OWN_OPTIONS.hurry,
                    OWN_OPTIONS.newest_comments, OWN_OPTIONS.danmaku_until, History.read(OWN_OPTIONS.danmaku_progress))

    def choose_part(self, bvid: str, parts: list[dict], linked: dict | None) -> tuple[dict | None, str | None]:
        """The part to extract, and its ID. Only the node knows which film an ID names. None stands for all parts."""
        event = {'t': 'anthology', 'bvid': bvid, 'linked': linked and linked['cid'], 'parts': [{**part, 'choices': None} for part in parts]}
        if MODE != 'fetch':
            say(**event)
            return linked, linked and linked['id']
        cid, ident = self.wait_for_node(**event).split()
        return next(part for part in parts if part['cid'] == int(cid)), ident

    def leave(self, url):
        self.wait_for_node(t='ask', url=url)

    def wait_for_node(self, **event: object) -> str:
        with self.asking:
            say(**event)
            if not (line := sys.stdin.readline()):
                os._exit(1)
            return line

    def urlopen(self, req):
        url = req if isinstance(req, str) else getattr(req, 'url', None) or req.get_full_url()
        pauses: list[int] = []
        if isinstance(req, yt_dlp.networking.Request) and is_archive_org(url):
            req.extensions.setdefault('timeout', ARCHIVE_TIMEOUT_S)
            # Media files have the retries of their downloader.
            pauses = [] if self.target else list(ARCHIVE_RETRY_PAUSES_S)
        while True:
            if self.paced:
                self.leave(url)
            try:
                response, self.failed = super().urlopen(req), None
                break
            except HTTPError as error:
                self.failed = error
                if report_archive_limit(error) or not pauses or kind_of_status(error.status) != 'transient':
                    raise
                error.close()
            except TransportError as error:
                self.failed = error
                if not pauses:
                    raise
            time.sleep(pauses.pop(0))
        if self.target:
            self.record.check(self.target, response)
        return response

    def dl(self, name, info, subtitle=False, test=False):
        is_plain = self.record and not subtitle and not test and info.get('protocol') in ('http', 'https')
        self.target = name if is_plain else None
        try:
            return super().dl(name, info, subtitle, test)
        finally:
            self.target = None

    def get_info_extractor(self, ie_key: str) -> 'yt_dlp.extractor.common.InfoExtractor':
        extractor = super().get_info_extractor(ie_key)
        if ie_key not in self.watched:
            self.watched.add(ie_key)
            extractor.extract_subtitles = functools.partial(self.optional_subtitles, extractor.extract_subtitles)
            extractor.RetryManager = functools.partial(self.watched_retries, extractor.RetryManager)
            if ie_key in PREVIEWS:
                watch_previews(self, extractor, PREVIEWS[ie_key])
            if ie_key == 'Youtube':
                watch_youtube(self, extractor)
        return extractor

    def watched_retries(self, create: collections.abc.Callable, **options: object) -> utils.RetryManager:
        """Some extractors go on without the data after their last retry."""
        manager = create(**options)
        report = manager.error_callback

        def record(error: object, attempt: int, retries: float) -> None:
            if attempt > retries:
                self.exhausted = error
            report(error, attempt, retries)

        manager.error_callback = record
        return manager

    def optional_subtitles(self, extract: collections.abc.Callable, *args: object, **kwargs: object) -> dict:
        """Some extractors request the list of subtitles, and would fail with it."""
        try:
            return extract(*args, **kwargs)
        except utils.ExtractorError as error:
            self.gaps.add_failure('subtitles', error)
            return {}

    def add_default_info_extractors(self):
        """Adds all sites. yt-dlp compares each of their 1,800 names with all others, which takes half of the time of a short run."""
        if self.params.get('allowed_extractors', ['default']) != ['default']:
            return super().add_default_info_extractors()
        for extractor in {extractor.IE_NAME.lower(): extractor for extractor in yt_dlp.extractor.gen_extractor_classes()}.values():
            if extractor._ENABLED:
                self.add_info_extractor(extractor)
        return None

    def existing_file(self, filepaths, *, default_overwrite=True):
        """Reuses files from an earlier run."""
        return super().existing_file(filepaths, default_overwrite=False)

    def report_warning(self, message, *args, **kwargs):
        if len(self.warnings) < MAX_WARNINGS and not EXPECTED_WARNING.match(str(message)):
            self.warnings.append(str(message))
            say(t='warning', message=str(message)[:500])
        return super().report_warning(message, *args, **kwargs)

    def trouble(self, *args: object, **kwargs: object) -> None:
        self.ignored = sys.exc_info()[1]
        return super().trouble(*args, **kwargs)

    def process_ie_result(self, ie_result, *args, **kwargs):
        """Cleans the data from the extractor. Stops if there are several videos, before any of them is requested."""
        mend(ie_result)
        self.dubs = remove_substitutes(ie_result)
        if ie_result.get('_type') == 'multi_video':
            # Two entries are enough to detect several videos, but a single video needs all its parts.
            self.params['playlist_items'] = None
        if ie_result.get('_type') == 'playlist':
            entries = (entry for entry in ie_result.get('entries') or () if entry)
            first = list(itertools.islice(entries, 2))
            if len(first) > 1:
                raise Several(itertools.chain(first, entries))
            ie_result = {**ie_result, 'entries': first}
        return super().process_ie_result(ie_result, *args, **kwargs)

    def post_extract(self, info_dict):
        """Does not load the comments, which follow the media."""
        mend_texts(info_dict, set())


def guard():
    """Ends this process when the node that started it is no longer running."""
    while os.getppid() == PARENT:
        time.sleep(0.5)
    os._exit(1)


def own(folder):
    """Waits until an earlier run has released the folder."""
    lock = open(os.path.join(folder, '.lock'), 'w')
    fcntl.flock(lock, fcntl.LOCK_EX)
    return lock


def show_progress(status, parts):
    info = status.get('info_dict') or {}
    files = sum(len(files_of(part)) for part in parts) if len(parts) > 1 else len(info.get('requested_formats') or ()) or 1
    if status.get('status') not in ('downloading', 'finished'):
        return
    say(t='progress', file=os.path.basename(status.get('filename') or ''), bytes=status.get('downloaded_bytes') or 0,
        total=status.get('total_bytes') or status.get('total_bytes_estimate'), files=files,
        part=status.get('fragment_index'), parts=status.get('fragment_count'))


SECRETS = {'cookies', 'http_headers', 'authorization'}
# Sites sign the URLs of media files for this computer. Some contain its IP address.
SIGNED = {'url', 'manifest_url', 'fragment_base_url', 'fragments'}


def forget_secrets(info, left_out=SECRETS | SIGNED):
    """Removes login data and signed URLs, because everyone can read the archived metadata."""
    if isinstance(info, dict):
        for key in [key for key in info if isinstance(key, str) and key.lower() in left_out]:
            del info[key]
        for key, value in info.items():
            forget_secrets(value, SECRETS if key == 'thumbnails' else left_out)
    elif isinstance(info, list):
        for value in info:
            forget_secrets(value, left_out)


def clean_metadata(path, whole):
    """Rewrites the info.json of a part for the archive, with the fields of the whole video. Returns its file name."""
    if not path or not os.path.isfile(path):
        return None
    with open(path, encoding='utf-8') as file:
        info = plain({**json.load(file), **whole})
    forget_secrets(info)
    # Subtitles are archived as separate files.
    for track in itertools.chain.from_iterable((info.get('subtitles') or {}).values()):
        track.pop('data', None)
    with open(path + '.new', 'w', encoding='utf-8') as file:
        json.dump(info, file, ensure_ascii=False)
    os.replace(path + '.new', path)
    return here(path)


def here(path):
    return os.path.relpath(path, FOLDER)


def files_of(info):
    return info.get('requested_formats') or [info]


def read(ydl, url):
    info = ydl.extract_info(url, download=False)
    if info and ydl.params.get('ignore_no_formats_error') and info.get('_type') in (None, 'video') and not info.get('fulltitle'):
        # If only the ID is known, the site does not have this video. The second attempt returns the reason.
        ydl.params['ignore_no_formats_error'] = False
        info = ydl.extract_info(url, download=False)
    return info


def is_unfinished_stream(info: dict) -> bool:
    if info.get('live_status') == 'post_live' and info.get('extractor_key') == 'Youtube':
        # Some formats of a stream that just ended cover only its end.
        return any('Last 2 hours' in str(file.get('format_note')) for file in files_of(info))
    return info.get('live_status') in ('is_live', 'is_upcoming', 'post_live')


def refusal(ydl, info, parts):
    """The reason not to download a video, as a kind and a message. None if there is no reason."""
    if any(map(is_unfinished_stream, parts)):
        return 'not_yet', 'This is a live stream that has not ended yet.'
    files = list(itertools.chain.from_iterable(map(files_of, parts)))
    if ydl.is_preview or (files and all(re.search(r'(?:^|[-_ ])preview$', text(file.get('format_id')) or '', re.I) for file in files)):
        return 'login', 'The site shows only a preview without an account that has access to the video.'
    if unwanted := ydl._match_entry({**info, '_type': 'video'}):
        return 'unwanted', unwanted
    size = sum(file.get('filesize') or file.get('filesize_approx') or 0 for file in files)
    if ydl.params.get('max_filesize') and size > ydl.params['max_filesize']:
        return 'unwanted', f'the video has about {size} bytes, which is above the limit'
    return None


def fetch(ydl, url):
    try:
        info = read(ydl, url)
    except Several as several:
        # A list of uploads does not show how many parts each video has.
        for entry in itertools.islice(videos(ydl, several.entries), MAX_ITEMS):
            tell_item(ydl, entry)
        return fail('parts', several)
    if info and info.get('_type') == 'playlist':
        info = next(iter(info.get('entries') or ()), None)
    parts = parts_of(info) if info else None
    if not parts:
        return fail('unsupported', 'There is no video at this URL.')
    ydl.wait_for_node(t='names', names=names_of(ydl, info))
    if refused := refusal(ydl, info, parts):
        ydl.announced_start = moment(info.get('release_timestamp')) or ydl.announced_start
        return fail(*refused, at=ydl.announced_start if refused[0] == 'not_yet' else None)
    whole = whole_of(ydl, info, parts)
    media = download(ydl, parts)
    if not all(files and all(map(os.path.isfile, files)) for files in media):
        return fail('refused', 'yt-dlp finished without creating a file.')
    info_file = clean_metadata(parts[0].get('infojson_filename'), whole)
    attachments = attachments_of(ydl, parts, info_file)
    gaps = [gap for part, gap in ydl.gaps.parts.items() if is_wanted(part)]
    say(t='done', media=[[here(file) for file in files] for files in media], info=info_file,
        missing=[*gaps, *({'part': one.part, 'language': one.language} for one in attachments)])
    return download_attachments(ydl, attachments, number(parts[0].get('comment_count')) or 0)


def download(ydl, parts):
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
    ydl.record = DownloadRecord(FOLDER, parts)
    for _ in range(2):
        try:
            return download_parts(ydl, parts)
        except Replaced:
            ydl.record.start_again()
    raise TransportError('The site replaced the file during its download.')


def download_parts(ydl: Paced, parts: list[dict]) -> list[list[str]]:
    name = ydl.params['outtmpl']['default']
    for index, part in enumerate(parts):
        ydl.params['outtmpl']['default'] = f'part{index + 1}-{name}' if index else name
        try:
            ydl.process_info(part)
        finally:
            ydl.params['outtmpl']['default'] = name
    media = [[file['filepath'] for file in files_of(part) if file.get('filepath')] for part in parts]
    if ydl.params.get('allow_multiple_audio_streams') and len(parts) == 1 and not ydl.params.get('skip_download'):
        for file in other_audio(ydl.dubs):
            path = utils.replace_extension(parts[0]['_filename'], f'audio-{file["language"]}.{file["ext"]}', parts[0].get('ext'))
            ydl.dl(path, {'id': parts[0]['id'], 'protocol': utils.determine_protocol(file), **file})
            media[0].append(path)
    return media


def main():
    parsed = yt_dlp.parse_options(['--ignore-config', '--no-color', '--quiet', '--no-progress', '--no-warnings',
                                   '--concat-playlist', 'never', *merge_extractor_args(ARGS)])
    plugin_dirs.value = parsed.options.plugin_dirs
    load_all_plugins()
    options = dict(parsed.ydl_opts, ignoreerrors=False, logtostderr=True)
    if MODE == 'fetch':
        lock = own(FOLDER)
        # A list with a single video counts as that video. Parts are joined by the node, so it needs their formats, but not the
        # info.json of their list.
        options.update(allow_playlist_files=False, extract_flat=False)
    else:
        lock = None
        options['lazy_playlist'] = True
    with Paced(options) as ydl:
        if MODE == 'inspect':
            return [inspect(ydl, url) for url in parsed.urls]
        outside = None if os.environ.get('HORAHORA_INSIDE') else Outside(ydl.proxies.values())
        try:
            (list_source if MODE == 'list' else fetch)(ydl, parsed.urls[0])
        except Exception as error:  # each error is reported as a line of JSON
            if outside and outside.refused:
                fail('refused', outside.refused)
            else:
                report_failure(ydl, error, parsed.urls[0])
    return lock
