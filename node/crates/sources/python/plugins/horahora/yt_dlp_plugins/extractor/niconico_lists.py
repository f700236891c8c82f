"""Tags, searches and short links of Niconico.

yt-dlp reads the site's pages, whose format has changed (yt-dlp issue #14069). This plugin uses the site's documented API for
complete result lists instead, "snapshot search API v2" (https://site.nicovideo.jp/search-api-docs/snapshot). Its data is
updated daily at 5:00 Japan time, so new videos appear up to a day later.
"""
import urllib.parse
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.extractor.niconico import NicovideoSearchURLIE, NicovideoTagURLIE  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, parse_iso8601  # type: ignore[import-untyped]

ENDPOINT = 'https://snapshot.search.nicovideo.jp/api/v2/snapshot/video/contents/search'
# The maximum number of results per response, and the maximum offset.
PAGE, DEEPEST = 100, 100_000
# The sort orders in the site's URLs: f by upload date, v by views, m by mylists, r by comments, n by last comment, l by length.
ORDERS = {
    'f': 'startTime', 'v': 'viewCounter', 'm': 'mylistCounter', 'r': 'commentCounter', 'n': 'lastCommentTime',
    'l': 'lengthSeconds', 'likeCount': 'likeCounter',
}


class _Found:
    """The results of a search. The first page is loaded at once, the others on demand."""

    def __init__(self, ie: InfoExtractor, words: str, targets: str, query: dict[str, list[str]]) -> None:
        self.ie, self.words = ie, words
        sort = ORDERS.get(query.get('sort', ['f'])[0], 'startTime')
        sign = '+' if query.get('order', ['d'])[0] == 'a' else '-'
        self.query = {
            'q': words, 'targets': targets, 'fields': 'contentId,title,startTime,lengthSeconds,tags,userId,channelId',
            '_sort': sign + sort, '_limit': str(PAGE), '_context': 'horahora',
        }
        for name, bound in (('start', 'gte'), ('end', 'lte')):
            if day := query.get(name, [''])[0]:
                time = 'T00:00:00+09:00' if name == 'start' else 'T23:59:59+09:00'
                self.query[f'filters[startTime][{bound}]'] = day + time
        self.by_time, self.offset = self.query['_sort'] == '-startTime', 0
        self.first, self.total = self._page(0, 'Downloading page 1')

    def _page(self, offset: int, note: str) -> tuple[list[Any], int | None]:
        answer = self.ie._download_json(
            ENDPOINT, self.words, query={**self.query, '_offset': str(offset)}, note=note,
            headers={'User-Agent': 'horahora'})
        meta = answer.get('meta') or {}
        if meta.get('status') != 200:
            raise ExtractorError(
                f'the search returned error {meta.get("errorCode") or meta.get("status")}: {meta.get("errorMessage") or ""}',
                expected=True)
        return answer.get('data') or [], meta.get('totalCount')

    def skip(self, count: int) -> int:
        """Skips whole pages at the start. Returns the number of skipped videos."""
        skipped = self.offset = min(count, self.total or 0) // PAGE * PAGE if self.by_time else 0
        # Otherwise a node would have to read all results after the maximum offset without an interruption.
        while self.offset >= DEEPEST:
            rows, _ = self._page(DEEPEST - PAGE, 'Skipping known results')
            if len(rows) < PAGE or not (last := rows[-1].get('startTime')):
                skipped, self.offset = skipped - self.offset + DEEPEST - PAGE, DEEPEST - PAGE
                break
            self.query['filters[startTime][lte]'] = last
            self.first, self.offset = [], self.offset - DEEPEST
            # The filter returns the videos of that second again.
            skipped -= sum(row.get('startTime') == last for row in rows)
        return skipped

    def __iter__(self) -> Iterator[Any]:
        seen: set[str] = set()
        rows, offset, number = self.first, self.offset, 1
        if offset or (self.total and not rows):
            rows, _ = self._page(offset, f'Downloading from {offset}')
        while True:
            fresh = [row for row in rows if row.get('contentId') and row['contentId'] not in seen]
            for row in fresh:
                seen.add(row['contentId'])
                yield self.ie.url_result(
                    f'https://www.nicovideo.jp/watch/{row["contentId"]}', 'Niconico', row['contentId'], row.get('title'),
                    timestamp=parse_iso8601(row.get('startTime')), duration=row.get('lengthSeconds'),
                    uploader_id=_made_by(row), tags=(row.get('tags') or '').split())
            if len(rows) < PAGE:
                return
            offset, number = offset + PAGE, number + 1
            if offset >= DEEPEST:
                # Results after the maximum offset can only be requested by their upload date.
                last = rows[-1].get('startTime')
                if not self.by_time or not fresh or not last:
                    self.ie.report_warning(f'only the first {DEEPEST} results are available in this order')
                    return
                self.query['filters[startTime][lte]'], offset = last, 0
            rows, _ = self._page(offset, f'Downloading page {number}')


def _made_by(row: dict[str, Any]) -> str | None:
    """The uploader's ID as yt-dlp formats it: `ch` and the number for a channel, or the number of a user."""
    channel, user = row.get('channelId'), row.get('userId')
    return f'ch{channel}' if channel else str(user) if user else None


def _listed(ie: InfoExtractor, url: str, targets: str) -> Any:
    words = urllib.parse.unquote_plus(ie._match_id(url) or '')
    query = urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)
    found = _Found(ie, words, targets, query)
    return ie.playlist_result(found, words, words, playlist_count=found.total)


class HorahoraTagIE(NicovideoTagURLIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _real_extract(self, url: str) -> Any:
        return _listed(self, url, 'tagsExact')


class HorahoraSearchIE(NicovideoSearchURLIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _real_extract(self, url: str) -> Any:
        return _listed(self, url, 'title,description,tags')


class NicoMsIE(InfoExtractor):  # type: ignore[misc]
    IE_NAME = 'niconico:short'
    IE_DESC = 'nico.ms short links'
    _VALID_URL = r'https?://nico\.ms/(?P<id>(?!lv)(?:[a-z]{2})?\d+)(?:[?#]|$)'

    def _real_extract(self, url: str) -> Any:
        ident = self._match_id(url)
        return self.url_result(f'https://www.nicovideo.jp/watch/{ident}', 'Niconico', ident)
