"""The driver's subclass of yt-dlp's main object."""
import functools
import itertools
import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import yt_dlp  # type: ignore[import-untyped]
from yt_dlp import utils
from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import HTTPError, TransportError  # type: ignore[import-untyped]

from .events import say, wait_for_node
from .failures import (
    failure_of_part,
    is_archive_org,
    kind_of_status,
    report_archive_limit,
)
from .gaps import Gaps, History
from .order import Order
from .originals import (
    PREVIEWS,
    max_height_of,
    remove_substitutes,
    watch_niconico,
    watch_previews,
    watch_youtube,
)
from .resume import DownloadRecord
from .values import Info, mend, mend_texts

# Maximum number of warnings that a run reports. A list can cause one for each video.
MAX_WARNINGS = 1_000
# yt-dlp warns that it cannot merge video and audio, which is intended.
EXPECTED_WARNING = re.compile('ffmpeg-location /nonexistent|You have requested merging')
# archive.org is slow and often fails for a moment. Its extractors would go on without the title or the thumbnail.
ARCHIVE_TIMEOUT_S = 60
ARCHIVE_RETRY_PAUSES_S = (2, 20)
# yt-dlp names known DRM, and passes other methods of encryption to ffmpeg, which it does not have here.
SCRAMBLED = re.compile('is DRM protected|m3u8 download detected but ffmpeg')


class Scrambled(utils.ExtractorError):  # type: ignore[misc]
    """Some sites name their encryption only in the media playlist."""
    kind = 'unsupported'

    def __init__(self) -> None:
        super().__init__('The stream is encrypted (DRM), so a copy would not play.', expected=True)


class Several(Exception):
    """A URL that should be a single video leads to several ones."""

    def __init__(self, entries: Iterator[Info]) -> None:
        super().__init__('this link leads to several videos')
        self.entries = entries


class Paced(yt_dlp.YoutubeDL):  # type: ignore[misc]
    """Asks the node for permission before each request to a site, except for media files. Records what extractors leave out."""
    # Whether the download of the media has begun.
    downloads = False
    paced = True
    is_preview = False
    announced_start: float | None = None
    # Whether the site has sent the title or the page of the video, even if it refuses to play it.
    has_details = False
    # The last error that `ignoreerrors` let pass.
    ignored: BaseException | None = None
    # The error of the last request, if it failed.
    failed: Exception | None = None
    # The last error for which an extractor used up its retries.
    exhausted: object = None
    record: DownloadRecord | None = None
    # The file to which plain HTTP responses are being written.
    target: str | None = None

    def __init__(self, order: Order, *args: object) -> None:
        self.order = order
        self.warnings: list[str] = []
        self.dubs: list[Info] = []
        self.announced_formats: list[Info] = []
        self.announced_tracks: list[Info] = []
        self.watched: set[str] = set()
        self.on_progress: Callable[[Info], None] = lambda status: None
        super().__init__(*args)
        # An update of yt-dlp brings its own Deno if it needs a newer one.
        deno = os.path.join(os.environ.get('HORAHORA_YTDLP') or '/nonexistent', 'bin', 'deno')
        runtimes = self.params.get('js_runtimes') or {}
        if os.path.isfile(deno) and 'deno' in runtimes and not (runtimes['deno'] or {}).get('path'):
            runtimes['deno'] = {'path': deno}
        self.requested = dict(self.params)
        self.add_progress_hook(lambda status: self.on_progress(status))

    @functools.cached_property
    def gaps(self) -> Gaps:
        order = self.order
        return Gaps(order.wants, failure_of_part, max_height_of(self.params), order.hurry, order.comments_until, order.danmaku_until,
                    order.danmaku_reader, History.read(order.danmaku_progress))

    def choose_part(self, bvid: str, parts: list[Info], linked: Info | None) -> tuple[Info | None, str | None]:
        """The part to extract, and its ID. Only the node knows which film an ID names. None stands for all parts."""
        event = {'t': 'anthology', 'bvid': bvid, 'linked': linked and linked['cid'], 'parts': [{**part, 'choices': None} for part in parts]}
        if self.order.mode != 'fetch':
            say(**event)
            return linked, linked['id'] if linked else None
        cid, ident = wait_for_node(**event).split()
        return next(part for part in parts if part['cid'] == int(cid)), ident

    def note_inner_list(self, more: int) -> None:
        """Reports that a plugin reads a list inside the list, which adds `more` entries to the site's count."""
        say(t='list', more=more)

    def note_position(self, before: int) -> None:
        """Reports that a plugin has listed all videos from this Unix time on."""
        say(t='position', before=before)

    def leave(self, url: str) -> None:
        wait_for_node(t='ask', url=url)

    def urlopen(self, req: Any) -> Any:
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
        if self.target and self.record:
            self.record.check(self.target, response)
        return response

    def dl(self, name: str, info: Info, subtitle: bool = False, test: bool = False) -> Any:
        is_plain = self.record and not subtitle and not test and info.get('protocol') in ('http', 'https')
        self.target = name if is_plain else None
        # The option that prevents merging would also let the downloaders store encrypted streams.
        allows_unplayable, self.params['allow_unplayable_formats'] = self.params.get('allow_unplayable_formats'), False
        try:
            return super().dl(name, info, subtitle, test)
        except utils.DownloadError as error:
            if SCRAMBLED.search(str(error)):
                raise Scrambled from None
            raise
        finally:
            self.target, self.params['allow_unplayable_formats'] = None, allows_unplayable

    def get_info_extractor(self, ie_key: str) -> InfoExtractor:
        extractor = super().get_info_extractor(ie_key)
        if ie_key not in self.watched:
            self.watched.add(ie_key)
            extractor.extract_subtitles = functools.partial(self.optional_subtitles, extractor.extract_subtitles)
            extractor.RetryManager = functools.partial(self.watched_retries, extractor.RetryManager)
            if ie_key in PREVIEWS:
                watch_previews(self, extractor, PREVIEWS[ie_key])
            if ie_key == 'Niconico':
                watch_niconico(self, extractor)
            if ie_key == 'Youtube':
                watch_youtube(self, extractor)
        return extractor

    def watched_retries(self, create: Callable[..., Any], **options: object) -> utils.RetryManager:
        """Some extractors go on without the data after their last retry."""
        manager = create(**options)
        report = manager.error_callback

        def record(error: object, attempt: int, retries: float) -> None:
            if attempt > retries:
                self.exhausted = error
            report(error, attempt, retries)

        manager.error_callback = record
        return manager

    def optional_subtitles(self, extract: Callable[..., Info], *args: object, **kwargs: object) -> Info:
        """Some extractors request the list of subtitles, and would fail with it."""
        try:
            return extract(*args, **kwargs)
        except utils.ExtractorError as error:
            self.gaps.add_failure('subtitles', error)
            return {}

    def add_default_info_extractors(self) -> None:
        """Adds all sites. yt-dlp compares each of their 1,800 names with all others, which takes half of the time of a short run."""
        if self.params.get('allowed_extractors', ['default']) != ['default']:
            super().add_default_info_extractors()
            return
        for extractor in {extractor.IE_NAME.lower(): extractor for extractor in yt_dlp.extractor.gen_extractor_classes()}.values():
            if extractor._ENABLED:
                self.add_info_extractor(extractor)

    def existing_file(self, filepaths: list[str], *, default_overwrite: bool = True) -> Any:
        """Reuses files from an earlier run."""
        return super().existing_file(filepaths, default_overwrite=False)

    def report_warning(self, message: object, *args: object, **kwargs: object) -> None:
        if not EXPECTED_WARNING.match(str(message)):
            # A late one can be the only sign that a list has broken off.
            self.warnings.append(str(message))
            if len(self.warnings) <= MAX_WARNINGS:
                say(t='warning', message=str(message)[:500])
        super().report_warning(message, *args, **kwargs)

    def trouble(self, *args: object, **kwargs: object) -> None:
        self.ignored = sys.exc_info()[1]
        super().trouble(*args, **kwargs)

    def process_ie_result(self, ie_result: Info, *args: object, **kwargs: object) -> Any:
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

    def post_extract(self, info_dict: Info) -> None:
        """Does not load the comments, which follow the media."""
        mend_texts(info_dict, set())
