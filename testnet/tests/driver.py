"""Checks the parts of yt-dlp's driver that need no site: whatever an extractor gives, each line can be read, and no entry hides another."""
import io
import json
import os
import random
import re
import socket
import sys
import tempfile
import time
import types
import typing

from horahora_driver import failures, lists, outside, values
from horahora_driver.client import Paced
from horahora_driver.order import Order
from horahora_driver.patterns import Patterns
from horahora_driver.run import origin_of
from yt_dlp.networking.exceptions import HTTPError

chance = random.Random(37)

ODD = [None, True, 0, -1, 1984, 10 ** 30, 1.5, 1e300, float('nan'), float('inf'), '', 'x', '3:25', '2025-02-31', '2025-02-03', '20190310',
       '\ud83d', 'a\udc00b', '\ud83d\ude00', '\0', b'\xff', [], ['a', None, 5], {}, {'a': '\ud800'}, [[['x']]], {'\udc00': float('nan')}]
KEYS = ['title', 'duration', 'timestamp', 'upload_date', 'release_date', 'uploader', 'uploader_id', 'channel_id', 'tags', 'chapters',
        'thumbnails', 'creator', '_old_archive_ids', 'ie_key', 'webpage_url']


def told(work, *args):
    """The lines that a function says, as strict readers read them."""
    def refuse(word):
        raise ValueError(f'{word} is no JSON')

    sys.stdout, before = io.StringIO(), sys.stdout
    try:
        work(*args)
        lines = sys.stdout.getvalue().splitlines()
    finally:
        sys.stdout = before
    for line in lines:
        assert line.isascii(), line
        json.dumps(json.loads(line, parse_constant=refuse), ensure_ascii=False).encode()
    return [json.loads(line) for line in lines]


class NoSite:
    """Of yt-dlp the names of videos alone."""
    _ies = types.MappingProxyType({})
    downloads, announced_start, has_details = False, None, False

    def __init__(self, *warnings: str) -> None:
        self.warnings: list[str] = list(warnings)

    def _make_archive_id(self, info):
        return f'site {info["id"]}' if info.get('id') else None


def check_values():
    for value in ODD:
        for kind in values.FIELDS:
            json.dumps(values.plain(kind(value)), allow_nan=False).encode()
        info = {'id': 'x', **{key: value for key in KEYS}, 'formats': [{'url': value}], 'comments': [{'text': value}]}
        values.mend(info)
        json.dumps(values.plain(info), ensure_ascii=False, allow_nan=False).encode()
    for kind, value, expected in [
        ('text', 1984, '1984'), ('text', 'a\udc00', 'a\ufffd'), ('text', '\ud83d\ude00', '😀'), ('seconds', '3:25', 205), ('seconds', float('inf'), None),
        ('moment', '2019-03-10', 1552176000), ('moment', 1552176000000, 1552176000), ('moment', 20190310, 1552176000), ('moment', '20250231', None),
        ('date', '2025-02-03', '20250203'), ('date', '20250231', None), ('date', '19620101', '19620101'), ('texts', 'a', ['a']),
    ]:
        assert getattr(values, kind)(value) == expected, (kind, value, getattr(values, kind)(value))


def check_entries():
    for _ in range(2_000):
        entry = {'_type': 'url', 'id': 'v1', 'url': 'http://site.example/v1', 'title': 't', **{
            key: chance.choice(ODD) for key in chance.sample(KEYS, 3)}}
        (line,) = told(lists.tell_item, NoSite(), entry)
        assert line['t'] == 'item' and line['url'] == entry['url'] and line['site'], (entry, line)
    for entry in [{}, {'title': 'no address'}, {'id': 'x'}, 'text', 5, [1]]:
        (line,) = told(lists.tell_item, NoSite(), entry)
        assert line['t'] == 'unusable' and line['reason'], line
    entries = [{'id': 'a', 'url': 'http://site.example/a'}, 'text', None, {'url': ['x']}, {'id': 'b', 'url': 'http://site.example/b'}]
    lines = told(lambda: [lists.tell_item(NoSite(), entry) for entry in lists.videos(NoSite(), entries)])
    assert [line.get('id') for line in lines if line['t'] == 'item'] == ['a', 'b'], lines


def check_inner_lists():
    from yt_dlp.utils import ExtractorError

    def broken():
        yield {'id': 'b', 'url': 'http://site.example/b'}
        raise ExtractorError('This list was removed', expected=True)

    inner = {'_type': 'playlist', 'title': 'Best', 'entries': broken()}
    entries = [{'id': 'a', 'url': 'http://site.example/a'}, inner]
    lines = told(lambda: [lists.tell_item(NoSite(), entry) for entry in lists.videos(NoSite(), entries)])
    assert [line['id'] for line in lines if line['t'] == 'item'] == ['a', 'b'], lines
    (left,) = [line for line in lines if line['t'] == 'unusable']
    assert left['title'] == 'Best' and 'removed' in left['reason'], left


def from_site(message: str, ident: str = 'abcdefghijk', **options: object) -> Exception:
    """An error of an extractor, wrapped as `YoutubeDL.extract_info` does it."""
    from yt_dlp.utils import ExtractorError
    return wrapped(ExtractorError(message, **{'expected': True, 'video_id': ident, 'ie': 'youtube', **options}))


def wrapped(error: Exception) -> Exception:
    from yt_dlp.utils import DownloadError
    return DownloadError(f'ERROR: {error}', (type(error), error, None))


def http_error(status: int, url: str = 'https://site.example/watch/1') -> Exception:
    from yt_dlp.networking import Response
    return HTTPError(Response(io.BytesIO(), url, {}, status))


def with_status(status: int, url: str = 'https://site.example/watch/1') -> Exception:
    cause = http_error(status, url)
    return from_site(f'Unable to download webpage: {cause}', cause=cause)


def after_retries(cause: Exception) -> Exception:
    """The error of yt-dlp's own downloader after its last retry."""
    from yt_dlp import YoutubeDL
    from yt_dlp.downloader.http import HttpFD
    ydl = YoutubeDL({'quiet': True}, auto_init=False)
    ydl.to_stderr = lambda *_, **__: None
    try:
        HttpFD(ydl, ydl.params).report_retry(cause, 6, 5)
    except Exception as error:  # noqa: BLE001 - the error is the result
        return error
    raise AssertionError('the downloader did not give up')


def check_every_row_of_the_failure_table() -> None:
    from yt_dlp import utils
    from yt_dlp.networking.exceptions import IncompleteRead, TransportError
    hint = 'Use --cookies-from-browser or --cookies for the authentication'
    cases = [
        ('full disk', 'disk_full', utils.DownloadError('ERROR: unable to write data: [Errno 28] No space left on device')),
        ('blocked country', 'geo', wrapped(utils.GeoRestrictedError('This video is not available from your location'))),
        ('unknown site', 'unsupported', wrapped(utils.UnsupportedError('https://site.example/login'))),
        ('channel without a stream', 'not_yet', wrapped(utils.UserNotLive(video_id='@rabbit'))),
        ('missing page', 'gone', with_status(404)),
        ('missing page', 'gone', with_status(404, 'https://www.youtube.com/youtubei/v1/navigation/resolve_url')),
        ('missing part', 'transient', with_status(404, 'https://www.youtube.com/youtubei/v1/next?prettyPrint=false')),
        ('missing part', 'transient', with_status(410, 'https://cdn.example/index.m3u8')),
        ('missing part', 'transient', after_retries(http_error(404))),
        ('too many requests', 'rate_limited', with_status(429)),
        ('too many requests', 'rate_limited', after_retries(http_error(429))),
        ('denied request', 'forbidden', with_status(403)),
        ('legal block', 'legal', with_status(451)),
        ('failed server', 'transient', with_status(502)),
        ('failed server', 'transient', after_retries(http_error(503))),
        ('other status', 'refused', with_status(400)),
        ('failed connection', 'transient', from_site('Unable to download webpage', cause=TransportError('timed out'))),
        ('interrupted download', 'transient', after_retries(IncompleteRead(100, 900))),
        ('interrupted download', 'transient', after_retries(utils.ContentTooShortError(100, 1000))),
        ('interrupted download', 'transient', utils.DownloadError('ERROR: fragment 3 not found, unable to continue')),
        ('interrupted download', 'transient', utils.DownloadError('ERROR: Did not get any data blocks')),
        ('empty response', 'transient', from_site('Incomplete data received')),
        ('country in the message', 'geo', from_site('The uploader has not made this video available in your country')),
        ('rejected client', 'extractor_broken', from_site('The following content is not available on this app')),
        ('rejected client', 'extractor_broken', from_site('Requested format is not available. Use --list-formats for a list')),
        ('rejected client', 'extractor_broken', from_site('The page needs to be reloaded.')),
        ('removal with a cause', 'gone', from_site('Video unavailable. This video has been removed by the uploader')),
        ('removal with a cause', 'gone', from_site(
            'Video unavailable. This video is no longer available because the YouTube account associated with this video has been '
            'terminated.')),
        ('removal with a cause', 'gone', from_site(
            'Video unavailable. This video is no longer available due to a copyright claim by Premium Records')),
        ('check for bots', 'rate_limited', from_site(f'Sign in to confirm you\u2019re not a bot. {hint}')),
        ('check for bots', 'rate_limited', from_site('All player responses are invalid. Your IP is likely being blocked by Youtube')),
        ('ended session', 'rate_limited', from_site('Invalid session, re-login required')),
        ('private video', 'login', from_site(f"Private video. Sign in if you've been granted access to this video. {hint}")),
        ('private video', 'login', from_site(f'Video unavailable, set to private. {hint}')),
        ('account needed', 'login', from_site(f'Sign in to confirm your age. {hint}')),
        ('account needed', 'login', from_site('Join this channel to get access to members-only content like this video')),
        ('request to wait', 'rate_limited', from_site("This content isn't available, try again later")),
        ('request to wait', 'rate_limited', from_site('Request is rejected by server (352)')),
        ('not published yet', 'not_yet', from_site('Premieres in 3 hours')),
        ('not published yet', 'not_yet', from_site('This video is not available yet. Release date: 2030')),
        ('stream without a recording', 'not_yet', from_site('This live event has ended.')),
        ('stream without a recording', 'not_yet', from_site('Offline.')),
        ('maintenance', 'not_yet', from_site('Maintenance is in progress')),
        ('removal', 'gone', from_site('Video unavailable')),
        ('removal', 'gone', from_site("This video isn't available anymore")),
        ('removal', 'gone', from_site('This video may be deleted or geo-restricted. You might want to try a VPN')),
        ('removal', 'gone', from_site('Video unavailable', 'my_account1')),
        ('unavailable without a cause', 'forbidden', from_site('Video unavailable. This video is not available')),
        ('failed processing', 'postprocess', wrapped(utils.PostProcessingError('Conversion failed!'))),
        ('failed file', 'local_io', wrapped(PermissionError(13, 'Permission denied'))),
        ('other refusal', 'refused', from_site('This channel does not have a streams tab', '@deleted_scenes')),
        ('other error', 'extractor_broken', from_site('No video formats found!', 'private-429', expected=False)),
        ('other error', 'extractor_broken', from_site('Video not found', expected=False)),
        ('other error', 'extractor_broken', KeyError('deleted')),
    ]
    for name, kind, error in cases:
        rule = failures.rule_of(error, 'https://site.example/watch/1')
        assert (rule.name, rule.kind) == (name, kind), (str(error), rule)
    untested = {rule.name for rule in failures.RULES} - {name for name, *_ in cases}
    assert not untested, untested


def check_reported_failures() -> None:
    def report(error: Exception, *warnings: str) -> dict:
        (line,) = told(failures.report_failure, NoSite(*warnings), error, 'https://www.youtube.com/watch?v=abcdefghijk')
        return line

    empty = from_site('Failed to extract any player response', expected=False)
    warning = '[youtube] Unable to download API page: {0} (caused by {0!r})'
    assert report(empty, warning.format(http_error(500)), warning.format(http_error(429)))['kind'] == 'rate_limited'
    assert report(empty, warning.format(http_error(503)))['kind'] == 'transient'
    assert report(empty, warning.format(http_error(400)))['kind'] == 'extractor_broken'
    assert report(from_site('Private video'))['private'] and not report(from_site('Please sign in'))['private']
    assert report(from_site('Video unavailable'))['unclear']
    assert not report(from_site('Video unavailable. This video has been removed by the uploader'))['unclear']
    before = int(time.time())
    assert before <= report(from_site('Premieres in 3 hours'))['at'] - 3 * 3_600 <= time.time()
    assert report(from_site('This content is scheduled to be released at 2030-01-01T09:00:00+09:00'))['at'] == 1_893_456_000


def check_lists_that_break_off() -> None:
    def read(end: typing.Callable[[NoSite], None]) -> tuple[list[str], str]:
        def tab() -> typing.Iterator[dict]:
            yield {'id': 'a', 'url': 'http://site.example/a'}
            end(site)

        site, found = NoSite(), []
        other = [{'id': name, 'url': f'http://site.example/{name}'} for name in 'bcd']
        tabs = [{'_type': 'playlist', 'entries': tab()}, {'_type': 'playlist', 'entries': other}]
        try:
            told(lambda: [found.append(entry['id']) for entry in lists.videos(site, tabs)])
        except Exception as error:  # noqa: BLE001 - the error is the result
            return found, failures.kind_of(error)
        return found, 'complete'

    def missing_page(_: NoSite) -> None:
        raise with_status(404)

    assert read(lambda _: None) == (list('abcd'), 'complete')
    assert read(missing_page) == (list('abcd'), 'transient')
    warning = f'[site] x: Unable to download JSON metadata: {http_error(500)}'
    assert read(lambda site: site.warnings.append(warning)) == (list('abcd'), 'transient')


def check_keys_of_episodes() -> None:
    from yt_dlp.utils import smuggle_url
    entries = [{'url': smuggle_url(f'http://site.example/{number}.mp3', {'force_videoid': guid})} for number, guid in enumerate('abb')]
    entries += [{'url': 'http://site.example/3.mp3', 'title': 'Bees', 'timestamp': 5}, {'url': 'http://site.example/4.mp3'}]
    keys = [entry['__episode']['key'] for entry in lists.episodes_of({'entries': entries})]
    assert keys == ['a', None, None, 'Bees 5', None], keys


def check_patterns():
    texts = [r'https?://site\.example/(?P<id>[ä-ü]{2,}?\d+)', r'(?xi) a | (?: site ) ']
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, 'patterns')
        first = Patterns(path)
        compiled = [re.compile(text) for text in texts]
        first.save()
        re.purge()
        second = Patterns(path)
        assert all((text, 0) in second.known for text in texts)
        # Python compares patterns by their internal code.
        assert [re.compile(text) for text in texts] == compiled
        with open(path, 'wb') as file:
            file.write(b'damaged')
        assert not Patterns(path).known


def check_sites():
    import yt_dlp
    assert list(Paced(Order())._ies) == list(yt_dlp.YoutubeDL()._ies)


def check_scrambled_streams() -> None:
    from horahora_driver import canned
    for key in 'URI="key"', 'URI="skd://key"':
        routes = {
            '/master.m3u8': b'#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=9000,CODECS="avc1.64001f,mp4a.40.2"\nmedia.m3u8\n',
            '/media.m3u8': f'#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=SAMPLE-AES,{key}\n#EXTINF:4,\n1.ts\n#EXT-X-ENDLIST\n'.encode(),
            '/1.ts': b'scrambled'}
        with tempfile.TemporaryDirectory() as folder, canned.responding(routes):
            last = canned.drive(['fetch', '0', '1', folder, '--ffmpeg-location', '/nonexistent', '-P', folder, '--', 'https://site.invalid/master.m3u8'])[-1]
        assert last.get('kind') == 'unsupported' and 'DRM' in last['message'], last


def check_creator_on_bilibili() -> None:
    from horahora_driver import canned
    card = {'data': {'card': {'sign': 'Hello', 'face': 'https://pictures.invalid/face.jpg'}}}
    with canned.responding({'/x/web-interface/card': card, '/face.jpg@160w_160h.jpg': b'\xff\xd8\xff'}):
        last = canned.drive(['creator', '0', '1', '.', '--', 'https://space.bilibili.com/7003/video'])[-1]
    assert last == {'t': 'creator', 'id': '7003', 'description': 'Hello', 'picture': 'data:image/jpeg;base64,/9j/'}, last


def check_placeholders_of_proxies() -> None:
    def usable(*addresses: str) -> list[str]:
        found = [(socket.AF_INET6 if ':' in address else socket.AF_INET, 0, 0, '', (address, 443)) for address in addresses]
        return [one[4][0] for one in outside.without_placeholders(found)]

    assert usable('fdfe:dcba:9876::7', 'fc00::7', '198.18.0.7') == ['198.18.0.7']
    assert usable('fd00::7', '198.18.0.7') == ['fd00::7', '198.18.0.7']
    assert usable('fc00::7') == ['fc00::7'] and outside.is_inside('fc00::7')


def check_tracebacks() -> None:
    try:
        lists.file_of({'formats': 5})
    except TypeError as error:
        assert re.fullmatch(r'TypeError at driver\.py:\d+ > lists\.py:\d+', origin_of(error)), origin_of(error)
    else:
        raise AssertionError('no error')


check_tracebacks()
check_placeholders_of_proxies()
check_patterns()
check_sites()
check_values()
check_entries()
check_inner_lists()
check_every_row_of_the_failure_table()
check_reported_failures()
check_lists_that_break_off()
check_keys_of_episodes()
check_scrambled_streams()
check_creator_on_bilibili()
print('ok')
