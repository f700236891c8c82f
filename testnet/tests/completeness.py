"""Checks that downloads from Niconico and Bilibili fetch or name whatever the site announces. Functions replace the network.

usage: completeness.py DRIVER PLUGINS        (DRIVER is the driver's text, PLUGINS the folder of its plugins)
"""
import io
import json
import pathlib
import re
import sys
import tempfile
import time
import typing
import urllib.parse

DRIVER, PLUGINS = sys.argv[1:]
driver: dict = {'__name__': 'driver'}
exec(compile(DRIVER, 'driver', 'exec'), driver)  # noqa: S102 - the driver is a text, not a module
yt_dlp = driver['yt_dlp']
driver['plugin_dirs'].value = [PLUGINS]
driver['load_all_plugins']()
driver.update(load_all_plugins=lambda: None, Outside=lambda proxies: None)
# Noon in China.
START, DAY_S = 1_600_056_000, 86_400


class Result(typing.NamedTuple):
    missing: dict[str, str | None]
    danmaku: int
    info: dict
    paths: list[str]
    # The text of the danmaku files.
    text: str = ''


def fetch(url: str, routes: dict, options: typing.Sequence[str], has_account: bool) -> Result:
    """A route is a status, a body, both, or a function of the query that returns one of these."""
    events: list[dict] = []
    paths: list[str] = []

    def respond(_: object, request: typing.Any) -> object:
        link = urllib.parse.urlsplit(request.url)
        paths.append(link.path)
        assert not link.path.startswith(('/api/watch', '/v1/threads')) or request.headers['Accept-Language'] == 'ja'
        route = routes[link.path]
        if callable(route):
            route = route(json.loads(request.data) if request.data else dict(urllib.parse.parse_qsl(link.query)))
        status, body = route if isinstance(route, tuple) else (route, b'') if isinstance(route, int) else (200, route)
        response = yt_dlp.networking.Response(io.BytesIO(body if isinstance(body, bytes) else json.dumps(body).encode()), request.url, {}, status)
        if status != 200:
            raise driver['HTTPError'](response)
        return response

    yt_dlp.YoutubeDL.urlopen = respond
    driver['say'] = lambda **event: events.append(event)
    driver['Paced'].wait_for_node = lambda _, **event: '7 BV1'
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        cookies = '.nicovideo.jp\tTRUE\t/\tFALSE\t0\tuser_session\tx\n.bilibili.com\tTRUE\t/\tFALSE\t0\tSESSDATA\tx\n'
        (folder / 'jar').write_text('# Netscape HTTP Cookie File\n' + cookies * has_account)
        driver['take'](['fetch', '0', '9', '0', name, *options, '--cookies', f'{name}/jar', '--ies', 'niconico.*,bilibili.*', '-f', 'bv*+ba/b*',
                        '--skip-download', '--write-info-json', '--write-comments', '--write-subs', '--sub-langs=all', '-om', '-P', name, '--', url])
        driver['main']().close()
        if events[-1]['t'] == 'failure':
            return Result({'video': events[-1]['kind']}, 0, {}, paths)
        reports = [*next(event for event in events if event['t'] == 'done')['missing'], *events]
        text = ''.join(file.read_text() for pattern in ('*.xml', '*.comments.json') for file in folder.glob(pattern))
        return Result({one['part']: one['kind'] for one in reports if 'kind' in one}, text.count('<d ') + text.count('"no"'),
                      json.loads((folder / 'm.info.json').read_text()), paths, text)


def niconico(count: int, numbers: typing.Sequence[int], *options: str, has_account: bool = False, status: int = 200, best: int = 360,
             refusal: str = 'INVALID_TOKEN', pages: int = 99) -> Result:
    allowed = iter(range(pages if has_account else 0))

    def threads(body: dict) -> object:
        when = body['additionals'].get('when')
        if when and next(allowed, None) is None:
            return 400, {'meta': {'status': 400, 'errorCode': refusal}}
        # Three comments share each second.
        page = [number for number in numbers if not when or START + number // 3 < when][-100:]
        comments = [{'id': str(number), 'no': number, 'postedAt': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(START + number // 3))}
                    for number in page]
        return status, {'data': {'threads': [{'id': '1', 'fork': 'main', 'commentCount': count, 'comments': comments}]}}

    watch = {'meta': {'status': 200}, 'data': {
        'client': {'watchTrackId': 't'}, 'video': {'id': 'sm9', 'title': 'T', 'count': {'comment': count}},
        'comment': {'nvComment': {'server': 'https://comments.invalid', 'threadKey': 'k', 'params': {}}},
        'media': {'domand': {'accessRightKey': 'k', 'audios': [{'id': 'a', 'isAvailable': True}],
                             'videos': [{'id': f'v{height}', 'height': height, 'isAvailable': height == 360} for height in (best, 360)]}}}}
    return fetch('https://www.nicovideo.jp/watch/sm9', {
        '/api/watch/v3/sm9': watch, '/api/watch/v3_guest/sm9': watch, '/v1/threads': threads,
        '/v1/watch/sm9/access-rights/hls': {'data': {'contentUrl': 'https://media.invalid/m.m3u8'}},
        '/m.m3u8': b'#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=9000,CODECS="avc1.64001f,mp4a.40.2",RESOLUTION=640x360\nv360.m3u8\n',
    }, options, has_account)


def pool(numbers: range) -> bytes:
    """A segment of danmaku. Fifty are posted each day."""
    def varint(value: int) -> bytes:
        return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)

    elements = (b'\x08' + varint(number) + b'\x40' + varint(START + number // 50 * DAY_S) for number in numbers)
    return b''.join(b'\x0a' + varint(len(element)) + element for element in elements)


def comments(numbers: range, **fields: object) -> dict:
    return {'code': 0, 'data': {'replies': [{'rpid': number, 'content': {'message': 'x'}, **fields} for number in numbers]}}


def bilibili(routes: dict, *options: str, has_account: bool = False, qualities: tuple = (32,), audio: str | None = 'https://media.invalid/a', **video: object) -> Result:
    state = {'videoData': {'bvid': 'BV1', 'aid': 1, 'cid': 7, 'title': 'T', 'pubdate': START, 'pages': [{'cid': 7, 'part': ''}], **video}}
    return fetch('https://www.bilibili.com/video/BV1', {
        '/video/BV1': f'window.__INITIAL_STATE__={json.dumps(state)};'.encode(),
        '/x/web-interface/nav': {'data': {'wbi_img': {'img_url': 'a' * 32, 'sub_url': 'b' * 32}}},
        '/x/player/wbi/playurl': {'code': 0, 'data': {'timelength': 3_000, 'support_formats': [{'quality': one} for one in qualities], 'dash': {
            'video': [{'id': 32, 'baseUrl': 'https://media.invalid/v', 'mimeType': 'video/mp4', 'codecs': 'avc1', 'height': 480}],
            'audio': [{'id': 1, 'baseUrl': audio, 'mimeType': 'audio/mp4', 'codecs': 'mp4a'}]}}},
        '/x/player/wbi/v2': {'code': 0, 'data': {}}, '/7.xml': b'<i><d p="1">x</d></i>', '/x/v2/dm/web/seg.so': pool(range(500, 600)),
        '/x/v2/reply': comments(range(1, 4)), **routes,
    }, options, has_account)


def check(result: Result, missing: dict, danmaku: int = 100) -> Result:
    assert result[:2] == (missing, danmaku), (result[:2], result.paths)
    return result


def check_continues(run: typing.Callable[..., Result], pattern: str, count: int) -> None:
    """Each run ends at a rate limit, but together they get all danmaku."""
    results = [run('--danmaku-progress', '{"ranges": 5}')]
    while results[-1].missing:
        assert results[-1].missing == {'danmaku': 'rate_limited'} and len(results) < 6, results[-1].missing
        results.append(run('--danmaku-progress', json.dumps(results[-1].info['danmaku_progress'])))
    assert len(results) > 1 and 'danmaku_until' in results[-1].info and 'danmaku_progress' not in results[-1].info
    assert len({found for result in results for found in re.findall(pattern, result.text)}) == count


def check_niconico() -> None:
    def growing(*options: str) -> Result:
        count = next(counts, 750)
        return niconico(count, range(1, count + 1), *options, has_account=True, refusal='TOO_MANY_REQUESTS', pages=3)

    counts = iter([600])
    check_continues(growing, r'"no": \d+', 750)
    check(niconico(600, range(1, 601), has_account=True, pages=0), {'danmaku': 'login'})
    check(niconico(600, range(1, 601), has_account=True, pages=0, refusal='FORBIDDEN'), {'danmaku': 'forbidden'})
    check(niconico(5, range(1, 6), status=503), {'danmaku': 'transient'}, 0)
    assert 'danmaku_until' not in check(niconico(600, range(1, 601)), {'danmaku': 'login'}).info
    until = check(niconico(600, range(1, 601), '--hurry', has_account=True), {}, 600).info['danmaku_until']
    later = niconico(750, range(1, 751), '--danmaku-until', str(until), has_account=True)
    assert (later.missing, later.paths.count('/v1/threads')) == ({}, 2) and later.danmaku >= 150
    assert niconico(2_000, range(1, 2_001), '--hurry', has_account=True).missing == {'danmaku': None}
    # The count includes deleted comments.
    check(niconico(60, range(3, 61, 2)), {}, 29)
    check(niconico(600, range(301, 601), has_account=True), {}, 300)
    check(niconico(0, (), best=1080), {'formats': 'login'}, 0)
    check(niconico(0, (), '-S', 'res:360', best=1080), {}, 0)
    driver['MAX_DANMAKU'], limit = 150, driver['MAX_DANMAKU']
    assert niconico(600, range(1, 601), has_account=True).missing == {'danmaku': 'too_large'}
    driver['MAX_DANMAKU'] = limit


def check_bilibili_danmaku() -> None:
    def pool_of_day(query: dict) -> bytes:
        end = (int(query['date'][-2:]) - 13) * 50
        return pool(range(max(0, end - 100), end))

    def limited(*options: str) -> Result:
        allowed = iter([True] * 6)
        routes = {**history, '/x/v2/dm/web/history/seg.so': lambda query: pool_of_day(query) if next(allowed, False) else 412}
        return bilibili(routes, *options, has_account=True, stat={'danmaku': 900})

    for refusal in 412, {'code': -352}:
        check(bilibili({'/x/v2/dm/web/seg.so': refusal}), {'danmaku': 'rate_limited'}, 1)
    check(bilibili({}, stat={'danmaku': 115}), {})
    check(bilibili({}, stat={'danmaku': 600}), {'danmaku': 'login'})
    for size, total, missing in (500, 600, {}), (100, 110, {}), (100, 600, {'danmaku': 'login'}):
        xml = {'/7.xml': f'<i><maxlimit>{size}</maxlimit></i>'.encode()}
        check(bilibili(xml, stat={'danmaku': total}, pages=[{'cid': 8, 'part': ''}, {'cid': 7, 'part': ''}]), missing)
    history = {'/x/v2/dm/history/index': {'data': [f'2020-09-{day}' for day in range(14, 26)]}, '/x/v2/dm/web/history/seg.so': pool_of_day}
    check_continues(limited, '<d [^>]+', 600)
    until = check(bilibili(history, has_account=True, stat={'danmaku': 900}), {}, 600).info['danmaku_until']
    check(bilibili({}, '--danmaku-until', str(until), has_account=True, stat={'danmaku': 900}), {})


def check_bilibili_comments() -> None:
    for response, missing in (412, {'comments': 'rate_limited'}), ({'code': -412}, {'comments': 'rate_limited'}), ({'code': 12002}, {}):
        check(bilibili({'/x/v2/reply': response}, stat={'reply': 90}), missing)
    broken = bilibili({'/x/v2/reply': lambda query: comments(range(1, 21)) if query['pn'] == '1' else 503})
    assert len(check(broken, {'comments': 'transient'}).info['comments']) == 20
    check(bilibili({}, stat={'reply': 90}), {'comments': 'login'})
    check(bilibili({}, stat={'reply': 9}), {})
    thread = bilibili({'/x/v2/reply': comments(range(1, 2), rcount=7), '/x/v2/reply/reply': comments(range(2, 9), parent=1)})
    assert len(check(thread, {}).info['comments']) == 8


def check_bilibili_media() -> None:
    check(bilibili({}, qualities=(80, 32)), {'formats': 'login'})
    check(bilibili({}, qualities=(32, 16)), {})
    check(bilibili({}, audio=None), {'formats': 'forbidden'})
    check(bilibili({'/x/player/wbi/v2': 503}), {'subtitles': 'transient'})
    check(bilibili({'/x/player/wbi/v2': {'data': {'need_login_subtitle': True}}}), {'subtitles': 'login'})
    for refusal in 412, {'code': -799}:
        check(bilibili({'/x/player/pagelist': refusal}, videos=3), {'video': 'rate_limited'}, 0)


def check_previews() -> None:
    for seconds, missing, danmaku in (60, {'video': 'login'}, 0), (4, {}, 100):
        check(bilibili({}, is_upower_exclusive=True, pages=[{'cid': 7, 'part': '', 'duration': seconds}]), missing, danmaku)
    for site, response, whole, preview in (
        ('BiliBiliBangumi', '{"raw": {"data": {"play_video_type": "%s"}}}', 'whole', 'preview'),
        ('BiliBiliBangumi', '{"result": {"play_check": {"play_detail": "%s"}}}', 'PLAY_WHOLE', 'PLAY_PREVIEW'),
        ('Medici', '{"video": {"is_limited_by_user_access": true, "is_full_video": %s}}', 'true', 'false'),
        ('NewsPicks', '{"props": {"pageProps": {"fragment": {"movie": {"viewable": "PARTIAL_FREE", "canWatch": %s}}}}}', 'true', 'false'),
    ):
        ydl = driver['Paced']({}, False)
        for text, expected in ('{"video": {}}', False), (response % whole, False), (response % preview, True):
            ydl.get_info_extractor(site)._search_json('=', f'={text}', 'data', None)
            assert ydl.is_preview == expected, text


def check_youtube() -> None:
    written, automatic = {'vssId': '.en'}, {'vssId': 'a.en', 'kind': 'asr'}
    assert driver['lacks_subtitles']([written], {'subtitles': {'live_chat': []}})
    assert driver['lacks_subtitles']([written, automatic], {'subtitles': {'en': []}})
    assert not driver['lacks_subtitles']([written, written, automatic], {'subtitles': {'en': []}, 'automatic_captions': {'en': []}})

    def kind_after(failures: int) -> str | None:
        ydl = driver['Paced']({'no_warnings': True}, False)

        def extract() -> None:
            for retry in ydl.get_info_extractor('Youtube').RetryManager(fatal=False):
                if retry.attempt <= failures:
                    retry.error = yt_dlp.utils.ExtractorError('Any text', expected=True)

        try:
            driver['download_comments'](ydl, extract, 'none.json')
        except driver['TransportError'] as error:
            return driver['kind_of'](error)
        return None

    assert (kind_after(3), kind_after(4)) == (None, 'transient')


check_niconico()
check_bilibili_danmaku()
check_bilibili_comments()
check_bilibili_media()
check_previews()
check_youtube()
