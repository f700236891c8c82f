"""Downloads all danmaku comments of Bilibili videos.

yt-dlp uses comment.bilibili.com/CID.xml, which only covers the first 90 minutes or so of a video. The site's own player
loads segments of six minutes instead. These are messages of the form
    DmSegMobileReply { repeated DanmakuElem elems = 1 }
    DanmakuElem { id = 1, progress = 2, mode = 3, fontsize = 4, color = 5, midHash = 6, content = 7, ctime = 8, weight = 9,
                  action = 10, pool = 11, idStr = 12, attr = 13 }

The segments are converted into one XML file in the usual format (track `danmaku`) and also stored unchanged (track
`danmaku_segments`). If a segment cannot be loaded, the site's XML file is used.

The segments hold a limited pool, which older danmaku leave. Accounts can read the pool of each earlier day, in the same form.
"""
import base64
import datetime
import json
import math
import re
from collections.abc import Iterable, Iterator
from typing import Any
from xml.sax.saxutils import escape

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import RequestError  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, traverse_obj  # type: ignore[import-untyped]

from ._bilibili_api import API, HEADERS, call, data_of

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
VARINT, EIGHT_BYTES, BYTES, FOUR_BYTES = 0, 1, 2, 5
# Characters that XML does not allow, even when escaped.
NOT_XML = re.compile('[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]')


def _varint(data: bytes, at: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 70, 7):
        if at >= len(data):
            break
        value |= (data[at] & 0x7f) << shift
        at += 1
        if data[at - 1] < 0x80:
            return value & (1 << 64) - 1, at
    raise ValueError('incomplete number')


def _fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """The fields of a message as (number, value). A value is an int or bytes."""
    at = 0
    value: int | bytes
    while at < len(data):
        key, at = _varint(data, at)
        kind = key & 7
        if kind == VARINT:
            value, at = _varint(data, at)
        else:
            if kind == BYTES:
                length, at = _varint(data, at)
            elif kind in (EIGHT_BYTES, FOUR_BYTES):
                length = 8 if kind == EIGHT_BYTES else 4
            else:
                raise ValueError(f'unknown field type {kind}')
            if length > len(data) - at:
                raise ValueError('incomplete field')
            value, at = data[at:at + length], at + length
        yield key >> 3, value


def _comments(segment: bytes) -> Iterator[tuple[int, str, str]]:
    """The comments of a segment as (time of posting, attribute p, text)."""
    return (_comment(element) for number, element in _fields(segment) if number == 1)


def _comment(element: int | bytes) -> tuple[int, str, str]:
    if not isinstance(element, bytes):
        raise TypeError('a comment is not a message')
    fields = dict(_fields(element))

    def number_of(field: int) -> int:
        value = fields.get(field, 0)
        if not isinstance(value, int):
            raise TypeError(f'field {field} is not a number')
        return value - (1 << 64) if value >> 63 else value

    def text_of(field: int) -> str:
        value = fields.get(field, b'')
        if not isinstance(value, bytes):
            raise TypeError(f'field {field} is not a text')
        return value.decode('utf-8', 'replace')

    progress, mode, size, colour, sent = map(number_of, (2, 3, 4, 5, 8))
    weight, pool = number_of(9), number_of(11)
    ident = text_of(12) or str(number_of(1))
    return sent, f'{progress / 1000:.5f},{mode},{size},{colour},{sent},{pool},{text_of(6)},{ident},{weight}', text_of(7)


def _xml(cid: int, comments: Iterable[tuple[int, str, str]]) -> str:
    lines = ['<?xml version="1.0" encoding="UTF-8"?>', f'<i><chatserver>chat.bilibili.com</chatserver><chatid>{cid}</chatid>']
    for _, p, text in comments:
        p, text = NOT_XML.sub('', p), NOT_XML.sub('', text)
        p, text = escape(p, {'"': '&quot;'}), escape(text, {'\r': '&#13;'})
        lines.append(f'<d p="{p}">{text}</d>')
    return '\n'.join([*lines, '</i>', ''])


def _day(time: int) -> datetime.date:
    return datetime.datetime.fromtimestamp(time, CHINA).date()


def _start(pool: Iterable[tuple[int, str, str]]) -> int:
    """The time from which a pool has all danmaku. A few protected ones stay in it for longer."""
    times = sorted(sent for sent, _, _ in pool)
    return times[len(times) // 10] if times else 0


class Danmaku:
    """The danmaku of one part."""

    def __init__(self, ie: InfoExtractor, cid: int, aid: int | None) -> None:
        self.ie, self.cid, self.aid, self.gaps = ie, cid, aid, ie._downloader.gaps
        self.xml_url = f'https://comment.bilibili.com/{cid}.xml'
        self.comments: dict[tuple[str, str], tuple[int, str, str]] = {}
        # The time of the latest danmaku, if the node has all earlier ones that it will get.
        self.newest = 0
        # The latest day whose pool may have further danmaku.
        self.last_day = datetime.date.min
        # The day at which this run began to read backwards.
        self.newest_day = datetime.date.min

    def tracks(self, duration: float, video: dict[str, Any]) -> dict[str, Any]:
        """Downloads the danmaku, and returns them as yt-dlp's subtitles. `video` is the `videoData` of the page."""
        short = {'ext': 'xml', 'url': self.xml_url}
        count, query = math.ceil(duration / SEGMENT_S), {'pid': self.aid} if self.aid else {}
        if not 0 < count <= MOST_SEGMENTS:
            return {'danmaku': [short]}
        try:
            segments = [self._request('/x/v2/dm/web/seg.so', segment_index=index + 1, **query) for index in range(count)]
            for segment in segments:
                self._add(segment)
        except FAILURES as error:
            self.gaps.add_failure('danmaku', error)
            return {'danmaku': [short]}
        try:
            self._compare(video)
        except FAILURES as error:
            self.gaps.add_failure('danmaku', error)
        raw = json.dumps({'cid': self.cid, 'segments': [base64.b64encode(segment).decode() for segment in segments]})
        return {'danmaku': [{**short, 'data': _xml(self.cid, self.comments.values())}], 'danmaku_segments': [{'ext': 'json', 'data': raw}]}

    def _request(self, path: str, **query: object) -> bytes:
        # The site returns 304 for a segment without comments.
        response = self.ie._request_webpage(
            API + path, None, errnote='Could not download the danmaku', query={'type': 1, 'oid': self.cid, **query}, headers=HEADERS,
            expected_status=304)
        data: bytes = response.read(MOST_BYTES + 1)
        if len(data) > MOST_BYTES:
            raise ValueError('a segment is too large')
        if data.startswith(b'{'):
            data_of(json.loads(data))
        return data

    def _add(self, segment: bytes) -> list[tuple[int, str, str]]:
        comments = list(_comments(segment))
        for sent, p, text in comments:
            # The weight at the end of `p` differs between pools.
            self.comments.setdefault((p.rpartition(',')[0], text), (sent, p, text))
        return comments

    def _compare(self, video: dict[str, Any]) -> None:
        """The site's count is the sum for all parts, so it proves a gap only for a video with one. Otherwise a full pool shows it."""
        received, announced = len(self.comments), traverse_obj(video, ('stat', 'danmaku', {int})) or 0
        is_short = video.get('videos') == 1 and self.gaps.is_short(received, announced)
        has_overlap = 0 < _start(self.comments.values()) <= self.gaps.danmaku_until
        newest = max((sent for sent, _, _ in self.comments.values()), default=0)
        if not has_overlap and (is_short or announced > received >= MIN_POOL):
            if not self.ie.is_logged_in:
                if is_short:
                    self.gaps.add_count('danmaku', 'login', received, announced)
                elif self.gaps.is_short(received, announced) and received >= self._pool_size() * FULL_POOL_SHARE:
                    self.gaps.add('danmaku', 'login', f'The site counts {announced} for all parts, and gives guests only the newest {received} of this one.')
                return
            self._add_older(max(video.get('pubdate') or 0, self.gaps.danmaku_until), newest, announced)
        self.newest = newest

    def _pool_size(self) -> int:
        xml = self.ie._download_webpage(self.xml_url, None, errnote='Could not download the danmaku', headers=HEADERS)
        size = re.search(r'<maxlimit>(\d+)<', xml)
        return int(size[1]) if size else MIN_POOL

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
            start = _start(self._add(self._request('/x/v2/dm/web/history/seg.so', date=day.isoformat())))
            self.gaps.history.count += len(self.comments) - before
            if len(self.comments) >= announced:
                return
            self._continue_at(min(day - datetime.timedelta(days=1), _day(start) if start >= first else day))

    def _days(self, first: datetime.date, announced: int) -> Iterator[datetime.date]:
        """The days with new danmaku, backwards from `last_day`."""
        while self.last_day >= first and self.gaps.allows_history_request(len(self.comments), announced):
            month = self.last_day.replace(day=1)
            days = call(self.ie, '/x/v2/dm/history/index', type=1, oid=self.cid, month=f'{month:%Y-%m}') or ()
            yield from (day for day in sorted(map(datetime.date.fromisoformat, days), reverse=True) if first <= day <= self.last_day)
            self._continue_at(month - datetime.timedelta(days=1))
