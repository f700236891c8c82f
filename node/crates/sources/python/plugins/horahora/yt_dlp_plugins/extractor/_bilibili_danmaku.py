"""Downloads all danmaku of a Bilibili video: the union of the site's sources, by ID. No source has all of them.

- The player loads segments of six minutes. Guests get only the danmaku of high weight in them.
- comment.bilibili.com/CID.xml, which yt-dlp uses, has the whole pool, but only for the first 90 minutes or so.
- The player's settings name the segments with scripts, and have the creator's interactive danmaku.
- The pool is limited, and older danmaku leave it. Accounts can read the pool of each earlier day.

The union is one XML file in the usual format (track `danmaku`). The track `danmaku_segments` has the segments unchanged.
"""
import base64
import contextlib
import datetime
import json
import math
import re
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import RequestError  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, traverse_obj  # type: ignore[import-untyped]

from ._bilibili_api import API, HEADERS, ApiError, call, data_of, has_account
from ._bilibili_danmaku_formats import (
    Comment,
    comment_of,
    read_commands,
    read_segment,
    read_xml,
    script_urls,
    write_xml,
)

FAILURES = (ExtractorError, RequestError, TypeError, ValueError, OSError)
# The site's days begin at midnight in China.
CHINA = datetime.timezone(datetime.timedelta(hours=8))
# Size of the smallest pool, that of the shortest videos.
MIN_POOL = 100
# Deleted danmaku leave a full pool slightly below its size.
FULL_POOL_SHARE = 0.9
SEGMENT_S = 360
# 40 hours, which is more than the site accepts.
MOST_SEGMENTS = 400
# Maximum size of a segment. A segment with some thousand comments is smaller.
MOST_BYTES = 32 << 20
# Most videos with scripts have one such segment.
MAX_SCRIPT_SEGMENTS = 50
# Version of the rules for "complete". Without it, episodes and thinned segments have counted as complete.
READER = 1
# The site opened in June 2009.
FIRST_TIME = 1_245_000_000


class Source(NamedTuple):
    """The site's data about the video that a part belongs to."""
    seconds: float
    published: int
    # The danmaku of all parts together. None if the page has no count.
    announced: int | None
    has_one_part: bool
    # The ID of an episode, whose count takes a request.
    episode: str | None


def _day(time: int) -> datetime.date:
    return datetime.datetime.fromtimestamp(time, CHINA).date()


def _start(pool: Iterable[Comment]) -> int:
    """The time from which a pool has all danmaku. A few protected ones stay in it for longer."""
    times = sorted(comment.sent for comment in pool)
    return times[len(times) // 10] if times else 0


def _encoded(segments: list[bytes]) -> list[str]:
    return [base64.b64encode(segment).decode() for segment in segments]


class Danmaku:
    """The danmaku of one part."""

    def __init__(self, ie: InfoExtractor, cid: int, aid: int | None) -> None:
        self.ie, self.cid, self.gaps = ie, cid, ie._downloader.gaps
        self.query = {'pid': aid} if aid else {}
        self.xml_url = f'https://comment.bilibili.com/{cid}.xml'
        self.comments: dict[str, Comment] = {}
        # The content of the track `danmaku_segments`.
        self.originals: dict[str, Any] = {}
        # The kind and the details for each source that has failed.
        self.failures: list[dict[str, str]] = []
        self.pool_size = MIN_POOL
        # The time from which both the segments and the XML file have all their danmaku.
        self.pool_start = 0
        # The time of the latest danmaku, if the node has all earlier ones that it will get.
        self.newest = 0
        # The latest day whose pool may have further danmaku.
        self.last_day = datetime.date.min
        # The day at which this run began to read backwards.
        self.newest_day = datetime.date.min

    def tracks(self, source: Source) -> dict[str, Any]:
        """Downloads the danmaku, and returns them as yt-dlp's subtitles."""
        self.gaps.use_danmaku_reader(READER)
        with self._source():
            self._add_segments(source.seconds)
        # Another server has this file, so it may work after a rate limit.
        with self._source():
            self._add_xml()
        if not self._is_limited():
            with self._source():
                self._add_special()
        if not self._is_limited():
            with self._source():
                self._compare(source)
        self._report_failure()
        if self.failures and not self.comments:
            return {}
        tracks = {'danmaku': [{'ext': 'xml', 'url': self.xml_url, 'data': write_xml(self.cid, self.comments.values())}]}
        if self.originals:
            tracks['danmaku_segments'] = [{'ext': 'json', 'data': json.dumps({'cid': self.cid, **self.originals})}]
        return tracks

    @contextlib.contextmanager
    def _source(self) -> Iterator[None]:
        """A source that stays broken must not keep the node from reading the others."""
        try:
            yield
        except FAILURES as error:
            self.failures.append(self.gaps.describe(error))

    def _is_limited(self) -> bool:
        return any(failure['kind'] == 'rate_limited' for failure in self.failures)

    def _report_failure(self) -> None:
        """A rate limit comes first, because it pauses the site. Other failures outrank the gaps that are not retried."""
        is_pending = self.gaps.parts.get('danmaku', {}).get('kind', '') is None
        if self._is_limited() or (self.failures and not is_pending):
            self.gaps.add('danmaku', **max(self.failures, key=lambda failure: failure['kind'] == 'rate_limited'))

    def _add_segments(self, seconds: float) -> None:
        count = max(1, math.ceil(seconds / SEGMENT_S))
        segments = []
        for index in range(min(count, MOST_SEGMENTS)):
            segments.append(self._request('/x/v2/dm/web/seg.so', segment_index=index + 1, **self.query))
            self._add(read_segment(segments[-1]))
        self.originals['segments'] = _encoded(segments)
        self.pool_start = _start(self.comments.values())
        if count > MOST_SEGMENTS:
            self.gaps.add('danmaku', 'too_large', f'The node reads the danmaku of the first {MOST_SEGMENTS * SEGMENT_S // 3_600} hours.')

    def _add_xml(self) -> None:
        xml = self._download(self.xml_url).decode('utf-8', 'replace')
        # The same danmaku in another order must not give another file.
        self.pool_start = max(self.pool_start, _start(self._add(sorted(read_xml(xml)))))
        if '</i>' not in xml:
            raise ConnectionError('The XML file of the danmaku is incomplete.')
        if size := re.search(r'<maxlimit>([0-9]{1,9})<', xml):
            self.pool_size = int(size[1])

    def _add_special(self) -> None:
        view = self._download(API + '/x/v2/dm/web/view', {'type': 1, 'oid': self.cid, **self.query}, may_be_missing=True)
        if commands := read_commands(view):
            self.originals['commands'] = commands
            self._add(comment_of(command) for command in commands if command['content'])
        urls = script_urls(view)
        for url in urls[:MAX_SCRIPT_SEGMENTS]:
            with self._source():
                segment = self._download(urllib.parse.urljoin(API, url))
                self._add(read_segment(segment))
                self.originals.setdefault('scripts', []).extend(_encoded([segment]))
            if self._is_limited():
                return
        if len(urls) > MAX_SCRIPT_SEGMENTS:
            self.gaps.add('danmaku', 'too_large', f'The node reads {MAX_SCRIPT_SEGMENTS} of the {len(urls)} files with scripts.')

    def _request(self, path: str, **query: object) -> bytes:
        return self._download(API + path, {'type': 1, 'oid': self.cid, **query})

    def _download(self, url: str, query: dict[str, Any] | None = None, may_be_missing: bool = False) -> bytes:
        # The site returns 304 for a segment without comments.
        response = self.ie._request_webpage(url, None, errnote='Could not download the danmaku', query=query or {}, headers=HEADERS,
                                            expected_status=(304, 404) if may_be_missing else 304)
        data: bytes = response.read(MOST_BYTES + 1) if response.status != 404 else b''
        if len(data) > MOST_BYTES:
            raise ValueError('a file of danmaku is too large')
        if data.startswith(b'{'):
            data_of(json.loads(data))
        return data

    def _add(self, comments: Iterable[Comment]) -> list[Comment]:
        added = []
        for comment in comments:
            self.comments.setdefault(comment.key, comment)
            added.append(comment)
        return added

    def _compare(self, source: Source) -> None:
        """The site's count is the sum for all parts, so it proves a gap only for a video with one. Otherwise a full pool shows it."""
        received = len(self.comments)
        newest = max((comment.sent for comment in self.comments.values()), default=0)
        if 0 < self.pool_start <= self.gaps.danmaku_until:
            self.newest = newest
            return
        announced = source.announced
        if source.episode:
            with self._source():
                announced = self._count_of_episode(source.episode)
            if self._is_limited():
                return
        is_full = received >= self.pool_size * FULL_POOL_SHARE
        is_short = announced is not None and self.gaps.is_short(received, announced)
        may_have_older = is_full if announced is None else announced > received >= MIN_POOL
        if not may_have_older and not (is_short and source.has_one_part):
            self.newest = newest
        elif has_account(self.ie):
            self._add_older(max(source.published, FIRST_TIME, self.gaps.danmaku_until), newest, announced or 0)
            self.newest = newest
        elif announced is None or (is_short and source.has_one_part):
            self.gaps.add_count('danmaku', 'login', received, announced or 0)
        elif is_short and is_full:
            self.gaps.add('danmaku', 'login', f'The site counts {announced} for all parts, and gives guests only the newest {received} of this one.')
        elif not is_full:
            # With a full pool, an account that is added later still looks for older danmaku.
            self.newest = newest

    def _count_of_episode(self, episode: str) -> int | None:
        try:
            count: int | None = traverse_obj(call(self.ie, '/pgc/season/episode/web/info', ep_id=episode), ('stat', 'dm', {int}))
        except ExtractorError as error:
            if (error.code if isinstance(error, ApiError) else getattr(error.cause, 'status', None)) not in (404, -404):
                raise
            return None
        return count

    def _continue_at(self, day: datetime.date) -> None:
        """Skips the days that earlier runs have read. The newest day does not count as read, because it can still get danmaku."""
        ordinal = self.gaps.history.advance(str(self.cid), min(day, self.last_day).toordinal(), self.newest_day.toordinal() - 1)
        self.last_day = datetime.date.fromordinal(max(1, ordinal))

    def _add_older(self, first: int, newest: int, announced: int) -> None:
        """Reads the pools of earlier days, but not of those that a later pool covers."""
        self.last_day = self.newest_day = _day(newest) if newest > first else datetime.datetime.now(CHINA).date()
        for day in self._days(_day(first), announced):
            if not self.gaps.allows_history_request(len(self.comments), announced):
                return
            before = len(self.comments)
            start = _start(self._add(read_segment(self._request('/x/v2/dm/web/history/seg.so', date=day.isoformat()))))
            self.gaps.history.count += len(self.comments) - before
            if len(self.comments) >= announced > 0:
                return
            self._continue_at(min(day - datetime.timedelta(days=1), _day(start) if start >= first else day))

    def _days(self, first: datetime.date, announced: int) -> Iterator[datetime.date]:
        """The days with new danmaku, backwards from `last_day`."""
        while self.last_day >= first and self.gaps.allows_history_request(len(self.comments), announced):
            month = self.last_day.replace(day=1)
            days = call(self.ie, '/x/v2/dm/history/index', type=1, oid=self.cid, month=f'{month:%Y-%m}') or ()
            yield from (day for day in sorted(map(datetime.date.fromisoformat, days), reverse=True) if first <= day <= self.last_day)
            self._continue_at(month - datetime.timedelta(days=1))
