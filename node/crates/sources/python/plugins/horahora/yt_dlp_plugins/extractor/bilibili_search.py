"""Links to Bilibili's search page. yt-dlp supports its search only as `bilisearch:`, and gives the videos that it finds
other IDs than usual.
"""
import html
import math
import re
import uuid
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.bilibili import BilibiliBaseIE  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, int_or_none, parse_duration, parse_qs  # type: ignore[import-untyped]

from ._bilibili_api import without_challenge

ENDPOINT = 'https://api.bilibili.com/x/web-interface/wbi/search/type'
BY_DATE = 'pubdate'
# The sort orders that both the page and the API support. Only "newest first" lets a subscription stop at known videos.
ORDERS = ('totalrank', 'click', BY_DATE, 'dm', 'stow', 'scores')
# The site has no later page, and its count ends there too.
LAST_PAGE = 50
# Start of every range of dates. The site's own pages send 0 for no range.
FIRST_SECOND = 1
# The node adds this parameter to the link of an interrupted listing. Its value is the last reported position.
CONTINUATION = 'continue_before'


def _older_than(end: int) -> dict[str, Any]:
    return {'order': BY_DATE, 'pubtime_begin_s': FIRST_SECOND, 'pubtime_end_s': end}


class _Continued:
    """The rest of a search. Its link has already skipped the start."""

    def __init__(self, entries: Iterator[Any]) -> None:
        self.entries = entries

    def skip(self, count: int) -> int:
        return count

    def __iter__(self) -> Iterator[Any]:
        return self.entries


class BilibiliSearchURLIE(BilibiliBaseIE):  # type: ignore[misc]
    IE_NAME = 'bilibili:search'
    IE_DESC = 'Bilibili search links'
    _RETURN_TYPE = 'playlist'
    _VALID_URL = r'https?://search\.bilibili\.com/(?:all|video)/?\?(?:[^#]*&)?keyword=(?P<id>[^&#]+)'

    def _page(self, words: str, selection: dict[str, Any], number: int) -> dict[str, Any]:
        answer = self._download_json(
            ENDPOINT, words, note=f'Downloading page {number}',
            query=self._sign_wbi({'keyword': words, 'search_type': 'video', **selection, 'page': number}, words))
        data: dict[str, Any] = without_challenge(answer.get('data')) or {}
        if code := answer.get('code'):
            raise ExtractorError(f'the search returned error {code}: {answer.get("message") or ""}', expected=True)
        return data

    def _rows(self, words: str, selection: dict[str, Any], first: dict[str, Any]) -> Iterator[Any]:
        """After the last page, the search continues by date with the older videos. Rows can repeat."""
        order = selection['order']
        while True:
            pages = int_or_none(first.get('numPages')) or 1
            end = 0
            for number in range(1, pages + 1):
                rows = (first if number == 1 else self._page(words, selection, number)).get('result') or []
                # A page of newer videos shows that the site ignores the dates.
                if all((int_or_none(row.get('pubdate')) or 0) > selection.get('pubtime_end_s', math.inf) for row in rows):
                    break
                yield from rows
                # A page of overlap covers videos of the same second, and a row that is out of order.
                end = max(int_or_none(row.get('pubdate')) or 0 for row in rows) + 1
                if selection['order'] == BY_DATE and end > FIRST_SECOND:
                    self._downloader.note_position(end)
                # The first order may have had all videos of these pages. The node would take that for the end of the list.
                if order != BY_DATE and selection['order'] == BY_DATE:
                    self._downloader.note_inner_list(0)
            earlier_end = selection.get('pubtime_end_s', math.inf)
            # Because of that overlap, a continuation is empty only if the site refuses its dates.
            if pages != LAST_PAGE and (end or earlier_end == math.inf):
                return
            if selection['order'] != BY_DATE:
                selection = {'order': BY_DATE}
            elif FIRST_SECOND < end < earlier_end:
                selection = _older_than(end)
            else:
                self.report_warning(f'only the first {LAST_PAGE} pages of results are available in this order')
                return
            first = self._page(words, selection, 1)

    def _entries(self, rows: Iterator[Any]) -> Iterator[Any]:
        seen: set[str] = set()
        for row in rows:
            if not (ident := row.get('bvid')) or ident in seen:
                continue
            seen.add(ident)
            yield self.url_result(
                f'https://www.bilibili.com/video/{ident}', 'BiliBili', ident,
                # Keywords in titles are marked with <em>.
                html.unescape(re.sub(r'<[^>]*>', '', row.get('title') or '')) or None,
                timestamp=int_or_none(row.get('pubdate')), duration=parse_duration(row.get('duration')),
                uploader=row.get('author'), uploader_id=str(row['mid']) if row.get('mid') else None,
                tags=[tag for tag in (row.get('tag') or '').split(',') if tag])

    def _real_extract(self, url: str) -> Any:
        # Without this cookie, the site treats the request as one from a bot.
        if not self._get_cookies('https://api.bilibili.com').get('buvid3'):
            self._set_cookie('.bilibili.com', 'buvid3', f'{uuid.uuid4()}infoc')
        query = parse_qs(url)
        words, order = query['keyword'][0], query.get('order', ['totalrank'])[0]
        order = order if order in ORDERS else ORDERS[0]
        before = int_or_none(query.get(CONTINUATION, [None])[-1])
        selection = _older_than(before) if before else {'order': order}
        first = self._page(words, selection, 1)
        entries = self._entries(self._rows(words, selection, first))
        return self.playlist_result(_Continued(entries) if before else entries, words, words, playlist_count=int_or_none(first.get('numResults')))
