"""Recognises links without contacting their sites."""
import json
import re
import urllib.parse
from typing import TYPE_CHECKING

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]

from .events import say, wait_for_node
from .values import Info

if TYPE_CHECKING:
    from .client import Paced

# Extractors with these names return lists, if they do not declare what they return.
LISTS = re.compile(r'Tab$|History|WatchLater|Favou?rites|Recommended|Subscriptions|Notifications|Playlist|Search|Channel|User')
# For these sites, extractors exist for everything that can be archived. Their other pages are not tried.
KNOWN = re.compile(
    r'https?://(?:[\w-]+\.)*(?:nicovideo\.jp|nico\.ms|bilibili\.com|bilibili\.tv|youtube\.com|youtu\.be)(?:[:/?#]|$)', re.IGNORECASE)
CUT_OFF = ('YoutubeTruncatedID', 'YoutubeTruncatedURL')


def watched(key: str, url: str) -> str | None:
    """The ID of the video in a link to a video inside a list. People who copy such a link mean the video."""
    found = key == 'YoutubeTab' and re.search(r'/watch\?(?:.*&)?v=([\w-]{11})(?:[&#]|$)', url)
    return found[1] if found else None


def listed(key: str, ie: InfoExtractor, url: str) -> bool:
    sort = getattr(ie, '_RETURN_TYPE', None)
    return not watched(key, url) and bool(sort == 'playlist' or (sort != 'video' and LISTS.search(key)))


def ident_of(key: str, ie: InfoExtractor, url: str) -> str | None:
    """The ID that the video will have, if the URL contains it."""
    if key in ('BiliBili', 'BiliBiliMobile'):
        found = ie._match_valid_url(url).groupdict()
        if found['prefix'].upper() != 'BV':
            return None
        part = re.search(r'[?&]p=(\d+)', url)
        return f'BV{found["id"]}' + (f'_p{part[1]}' if part else '')
    try:
        return urllib.parse.unquote(ie.get_temp_id(url) or '') or None
    except (AttributeError, IndexError):
        return None


def inspect(ydl: 'Paced', url: str) -> None:
    key, ie = next(((key, ie) for key, ie in ydl._ies.items() if ie.suitable(url)), (None, None))
    if key is None or ie is None or key in CUT_OFF or (key == 'Generic' and KNOWN.match(url)):
        return say(t='inspected', kind='unsupported', extractor=None, site=None, id=None)
    video = watched(key, url)
    ident = video or ident_of(key, ie, url)
    name = {'YoutubeYtBe': 'Youtube', 'NicoMs': 'Niconico', 'BiliBiliMobile': 'BiliBili',
            'BiliBiliMobileUser': 'BilibiliSpaceVideo'}.get(key, 'Youtube' if video else key)
    site = re.sub(r'[+].*|[:_ ](?:tab|url)$', '', name if name != key else ie.IE_NAME).replace(':', ' ').lower()
    return say(
        t='inspected', kind='playlist' if listed(key, ie, url) else 'video', extractor=name.lower(), site=site, id=ident)


def target_of(link: Info) -> str:
    """The URL to which an extractor's result leads. The node brings the target of a short link into its standard form, but only for
    the known sites. On others, a video's ID can depend on that URL."""
    url: str = link['url']
    is_redirect = link.get('extractor_key') == 'Generic' and not link.get('ie_key')
    if not is_redirect or not KNOWN.match(url):
        return url
    return str(json.loads(wait_for_node(t='redirect', url=url)))
