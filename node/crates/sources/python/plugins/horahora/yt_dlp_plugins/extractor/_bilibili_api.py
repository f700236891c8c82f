"""Requests to Bilibili's API, which reports most errors with status 200 and a code. yt-dlp loads no plugins from files with a `_`."""
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError  # type: ignore[import-untyped]

API = 'https://api.bilibili.com'
HEADERS = {'Referer': 'https://www.bilibili.com/'}
NOT_LOGGED_IN = -101
RISK_CONTROL = -352
# Kinds of failure by code. Source: bilibili-API-collect, "errcode". -702 is the limit for the danmaku of earlier days.
KINDS = {NOT_LOGGED_IN: 'login', -403: 'forbidden', **dict.fromkeys((RISK_CONTROL, -401, -412, -509, -702, -799), 'rate_limited')}


class ApiError(ExtractorError):  # type: ignore[misc]
    def __init__(self, code: int) -> None:
        super().__init__(f'The site returned error {code}.', expected=True)
        self.code, self.kind = code, KINDS.get(code, 'transient')


def data_of(response: dict[str, Any]) -> Any:
    if response.get('code'):
        raise ApiError(response['code'])
    return without_challenge(response.get('data'))


def without_challenge(data: Any) -> Any:
    """The site's risk control can send the voucher for a captcha in place of the data, with the code for success."""
    if isinstance(data, dict) and data.get('v_voucher'):
        raise ApiError(RISK_CONTROL)
    return data


def call(ie: InfoExtractor, path: str, **query: object) -> Any:
    return data_of(ie._download_json(API + path, None, query=query, headers=HEADERS))


def has_account(ie: InfoExtractor) -> bool:
    """Whether the site accepts the cookies. yt-dlp only tests that they exist, and the site treats expired ones as a guest's."""
    try:
        return bool(ie.is_logged_in) and (call(ie, '/x/web-interface/nav') or {}).get('isLogin') is not False
    except ApiError as error:
        if error.code != NOT_LOGGED_IN:
            raise
        return False
