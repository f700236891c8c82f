"""The newest videos of a tag or search on Niconico, for checks of followed sources.

niconico_lists.py uses an API whose data is a day old. This plugin uses the API of the site's own search pages, which is current
but only has the first 5,000 results. The node passes the address of the API itself, so links that people enter are not affected.
"""
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, int_or_none, parse_iso8601, parse_qs  # type: ignore[import-untyped]

ENDPOINT = 'https://nvapi.nicovideo.jp/v2/search/video'
PAGE, LAST_PAGE = 100, 50


class NiconicoRecentIE(InfoExtractor):  # type: ignore[misc]
    IE_NAME = 'niconico:recent'
    IE_DESC = 'The newest results of Niconico searches'
    _RETURN_TYPE = 'playlist'
    _VALID_URL = r'https?://nvapi\.nicovideo\.jp/v2/search/video\?(?:[^#]*&)?(?P<kind>tag|keyword)=(?P<id>[^&#]+)'

    def _entries(self, kind: str, words: str) -> Iterator[Any]:
        for number in range(1, LAST_PAGE + 1):
            answer = self._download_json(
                ENDPOINT, words, note=f'Downloading page {number}',
                query={
                    kind: words, 'sortKey': 'registeredAt', 'sortOrder': 'desc', 'pageSize': str(PAGE), 'page': str(number),
                    'sensitiveContents': 'mask'},
                headers={'X-Frontend-Id': '6', 'X-Frontend-Version': '0'})
            data = answer.get('data') or {}
            if not isinstance(data.get('items'), list):
                raise ExtractorError('the search returned no list of videos')
            for row in data['items']:
                if ident := row.get('id'):
                    yield self.url_result(
                        f'https://www.nicovideo.jp/watch/{ident}', 'Niconico', ident, row.get('title'),
                        timestamp=parse_iso8601(row.get('registeredAt')), duration=int_or_none(row.get('duration')),
                        uploader_id=(row.get('owner') or {}).get('id'))
            if not data.get('hasNext'):
                return
        self.report_warning(f'only the first {PAGE * LAST_PAGE} results are available in this order')

    def _real_extract(self, url: str) -> Any:
        kind = self._match_valid_url(url)['kind']
        words = parse_qs(url)[kind][0]
        return self.playlist_result(self._entries(kind, words), words, words)
