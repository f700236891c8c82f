"""Links to Bilibili's search page. yt-dlp supports its search only as `bilisearch:`, and gives the videos that it finds
other IDs than usual.
"""
import html
import itertools
import re
import uuid
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.bilibili import BilibiliBaseIE  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, int_or_none, parse_duration, parse_qs  # type: ignore[import-untyped]

from ._bilibili_api import without_challenge

ENDPOINT = 'https://api.bilibili.com/x/web-interface/wbi/search/type'
# The sort orders that both the page and the API support. Only "newest first" lets a subscription stop at known videos.
ORDERS = ('totalrank', 'click', 'pubdate', 'dm', 'stow', 'scores')
# The site has no later page, and its count ends there too.
LAST_PAGE = 50


class BilibiliSearchURLIE(BilibiliBaseIE):  # type: ignore[misc]
    IE_NAME = 'bilibili:search'
    IE_DESC = 'Bilibili search links'
    _RETURN_TYPE = 'playlist'
    _VALID_URL = r'https?://search\.bilibili\.com/(?:all|video)/?\?(?:[^#]*&)?keyword=(?P<id>[^&#]+)'

    def _page(self, words: str, order: str, number: int) -> tuple[list[Any], dict[str, Any]]:
        answer = self._download_json(
            ENDPOINT, words, note=f'Downloading page {number}',
            query=self._sign_wbi(
                {'keyword': words, 'search_type': 'video', 'order': order, 'page': number}, words))
        data = without_challenge(answer.get('data')) or {}
        if code := answer.get('code'):
            raise ExtractorError(f'the search returned error {code}: {answer.get("message") or ""}', expected=True)
        return data.get('result') or [], data

    def _entries(self, words: str, order: str, first: list[Any], pages: int) -> Iterator[Any]:
        for number in itertools.count(1):
            rows = first if number == 1 else self._page(words, order, number)[0]
            for row in rows:
                if not (ident := row.get('bvid')):
                    continue
                yield self.url_result(
                    f'https://www.bilibili.com/video/{ident}', 'BiliBili', ident,
                    # Keywords in titles are marked with <em>.
                    html.unescape(re.sub(r'<[^>]*>', '', row.get('title') or '')) or None,
                    timestamp=int_or_none(row.get('pubdate')), duration=parse_duration(row.get('duration')),
                    uploader=row.get('author'), uploader_id=str(row['mid']) if row.get('mid') else None,
                    tags=[tag for tag in (row.get('tag') or '').split(',') if tag])
            if rows and number == LAST_PAGE >= pages:
                self.report_warning(f'only the first {LAST_PAGE} pages of results are available in this order')
            if not rows or number >= pages:
                return

    def _real_extract(self, url: str) -> Any:
        # Without this cookie, the site treats the request as one from a bot.
        if not self._get_cookies('https://api.bilibili.com').get('buvid3'):
            self._set_cookie('.bilibili.com', 'buvid3', f'{uuid.uuid4()}infoc')
        query = parse_qs(url)
        words, order = query['keyword'][0], query.get('order', ['totalrank'])[0]
        order = order if order in ORDERS else ORDERS[0]
        first, data = self._page(words, order, 1)
        entries = self._entries(words, order, first, int_or_none(data.get('numPages')) or 1)
        return self.playlist_result(entries, words, words, playlist_count=int_or_none(data.get('numResults')))
