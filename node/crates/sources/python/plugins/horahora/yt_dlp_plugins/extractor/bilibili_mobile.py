"""Links to Bilibili's mobile pages. The short links of the site (b23.tv) lead there as well."""
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]


class BiliBiliMobileIE(InfoExtractor):  # type: ignore[misc]
    IE_NAME = 'bilibili:mobile'
    IE_DESC = 'Bilibili mobile links'
    _RETURN_TYPE = 'video'
    _VALID_URL = r'https?://m\.bilibili\.com/video/(?P<prefix>[aAbB][vV])(?P<id>[^/?#&]+)'

    def _real_extract(self, url: str) -> Any:
        return self.url_result(url.replace('//m.', '//www.', 1), 'BiliBili')


class BiliBiliMobileUserIE(InfoExtractor):  # type: ignore[misc]
    IE_NAME = 'bilibili:mobile:user'
    IE_DESC = 'Bilibili mobile links of users'
    _RETURN_TYPE = 'playlist'
    _VALID_URL = r'https?://m\.bilibili\.com/space/(?P<id>\d+)'

    def _real_extract(self, url: str) -> Any:
        return self.url_result(f'https://space.bilibili.com/{self._match_id(url)}', 'BilibiliSpaceVideo')
