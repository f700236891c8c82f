"""Checks that downloads from Niconico and Bilibili fetch or name whatever the site announces. Functions replace the network.

usage: completeness.py PLUGINS
"""
import json
import re
import sys
import typing
import urllib.parse

import yt_dlp
from horahora_driver import attachments, canned, failures, gaps, originals
from horahora_driver.canned import Result, comments, message, pool, xml
from horahora_driver.client import Paced
from horahora_driver.order import Order
from yt_dlp.networking.exceptions import TransportError

PLUGINS = sys.argv[1]
EXPIRED = {'/x/web-interface/nav': {'code': -101, 'data': {'isLogin': False, 'wbi_img': {'img_url': 'a' * 32, 'sub_url': 'b' * 32}}}}


def niconico(count: int, numbers: typing.Sequence[int], *options: str, has_account: bool = False, status: int = 200, best: int = 360,
             refusal: str = 'INVALID_TOKEN', pages: int = 99) -> Result:
    allowed = iter(range(pages if has_account else 0))

    def threads(body: dict) -> object:
        if body['additionals'].get('when') and next(allowed, None) is None:
            return 400, {'meta': {'status': 400, 'errorCode': refusal}}
        return status, canned.niconico_page(count, numbers, body)

    result = canned.fetch(PLUGINS, canned.NICONICO_URL, canned.niconico_routes(count, threads, best), options, has_account)
    assert all(request.headers['Accept-Language'] == 'ja' for request in result.requests if re.search('/api/watch|/v1/threads', request.url))
    return result


def bilibili(routes: dict, *options: str, has_account: bool = False, url: str = canned.BILIBILI_URL, **video: typing.Any) -> Result:
    return canned.fetch(PLUGINS, url, {**canned.bilibili_routes(**video), **routes}, options, has_account)


def paths(result: Result) -> list[str]:
    return [urllib.parse.urlsplit(request.url).path for request in result.requests]


def pool_of_day(query: dict) -> bytes:
    end = (int(query['date'][-2:]) - 13) * 50
    return pool(range(max(0, end - 100), end))


HISTORY = {'/x/v2/dm/history/index': {'data': [f'2020-09-{day}' for day in range(14, 26)]}, '/x/v2/dm/web/history/seg.so': pool_of_day}


def check(result: Result, missing: dict, danmaku: int = 100) -> Result:
    assert result[:2] == (missing, danmaku), (result[:2], paths(result))
    return result


def check_continues(run: typing.Callable[..., Result], pattern: str, count: int) -> None:
    """Each run ends at a rate limit, but together they get all danmaku."""
    results = [run('--danmaku-progress', '{"ranges": 5}')]
    while results[-1].missing:
        assert results[-1].missing == {'danmaku': 'rate_limited'} and len(results) < 6, results[-1].missing
        results.append(run('--danmaku-progress', json.dumps(results[-1].info['danmaku_progress'])))
    assert len(results) > 1 and 'danmaku_until' in results[-1].info and 'danmaku_progress' not in results[-1].info
    assert len({found for result in results for found in re.findall(pattern, ''.join(result.tracks.values()))}) == count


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
    assert (later.missing, paths(later).count('/v1/threads')) == ({}, 2) and later.danmaku >= 150
    assert niconico(2_000, range(1, 2_001), '--hurry', has_account=True).missing == {'danmaku': None}
    # The count includes deleted comments.
    check(niconico(60, range(3, 61, 2)), {}, 29)
    check(niconico(600, range(301, 601), has_account=True), {}, 300)
    check(niconico(0, (), best=1080), {'formats': 'login'}, 0)
    check(niconico(0, (), '-S', 'res:360', best=1080), {}, 0)
    gaps.MAX_DANMAKU, limit = 150, gaps.MAX_DANMAKU
    assert niconico(600, range(1, 601), has_account=True).missing == {'danmaku': 'too_large'}
    gaps.MAX_DANMAKU = limit


def check_bilibili_danmaku() -> None:
    def limited(*options: str) -> Result:
        allowed = iter([True] * 6)
        routes = {**HISTORY, '/x/v2/dm/web/history/seg.so': lambda query: pool_of_day(query) if next(allowed, False) else 412}
        return bilibili(routes, *options, has_account=True, stat={'danmaku': 900})

    for refusal in 412, {'code': -352}:
        check(bilibili({'/x/v2/dm/web/seg.so': refusal}), {'danmaku': 'rate_limited'}, 10)
    check(bilibili({}, stat={'danmaku': 115}), {})
    check(bilibili({}, stat={'danmaku': 600}), {'danmaku': 'login'})
    for size, total, missing in (500, 600, {}), (100, 110, {}), (100, 600, {'danmaku': 'login'}):
        check(bilibili({'/7.xml': xml((), size)}, stat={'danmaku': total}, pages=[{'cid': 8, 'part': ''}, {'cid': 7, 'part': ''}]), missing)
    check_continues(limited, '<d [^>]+', 600)
    info = check(bilibili(HISTORY, has_account=True, stat={'danmaku': 900}), {}, 600).info
    known = '--danmaku-until', str(info['danmaku_until']), '--danmaku-reader', str(info['danmaku_reader'])
    check(bilibili({}, *known, has_account=True, stat={'danmaku': 900}), {})
    assert bilibili({}, *known, '--skip-part', 'danmaku').info['danmaku_reader'] == info['danmaku_reader']
    check(bilibili({**HISTORY, '/x/v2/dm/web/history/seg.so': {'code': -702}}, has_account=True, stat={'danmaku': 900}), {'danmaku': 'rate_limited'})
    assert '/x/v2/dm/history/index' not in paths(check(bilibili(EXPIRED, has_account=True, stat={'danmaku': 900}), {'danmaku': 'login'}))
    # The pool is full, so an account may still find older danmaku.
    assert 'danmaku_until' not in check(bilibili({'/7.xml': xml((), 100)}, stat={'danmaku': 115}), {}).info


def check_bilibili_union() -> None:
    thinned = {'/x/v2/dm/web/seg.so': pool([*range(500, 600, 4), 700]), '/7.xml': xml(range(500, 600))}
    whole = check(bilibili(thinned, stat={'danmaku': 101}), {}, 101)
    assert bilibili({**thinned, '/7.xml': xml(reversed(range(500, 600)))}).tracks == whole.tracks
    check(bilibili({'/x/v2/dm/web/seg.so': 304, '/7.xml': xml(range(1, 25))}), {}, 24)
    check(bilibili({'/7.xml': 503}), {'danmaku': 'transient'})
    check(bilibili({'/7.xml': xml(range(1, 4))[:-9]}), {'danmaku': 'transient'}, 102)
    done = next(event for event in bilibili({'/x/v2/dm/web/seg.so': {'code': -702}, '/7.xml': 503}).events if event['t'] == 'done')
    assert done['missing'][0]['kind'] == 'rate_limited', done
    odd = b'<i><d p="1,1,25,0,5,0,a,1">&lt;a&gt; &amp;\x08\n&#34;</d><d p="2,1">b</d><d p="2,1">c</d><d p="3,1,25,0,5,0,a,2"/></i>'
    assert '>&lt;a&gt; &amp;\n"</d>' in check(bilibili({'/7.xml': odd}, stat={'danmaku': 104}), {}, 104).tracks['danmaku']

    poll = message((1, 900), (4, b'#VOTE#'), (5, b'Which?'), (6, 1_500), (9, b'{"question": "Which?", "my_vote": 2}'))
    special = {'/x/v2/dm/web/view': message((6, b'https://i0.hdslb.com/bfs/dm/a.bin'), (9, poll), (10, b'settings of the account')),
               '/bfs/dm/a.bin': message((1, message((1, 800), (3, 9), (7, b'def text t {}'), (11, 2))))}
    tracks = check(bilibili(special), {}, 102).tracks
    assert ',9,0,0,0,2,,800,0">def text t {}<' in tracks['danmaku'] and '"1.50000,1,25,16777215,0,3,,900,10">Which?<' in tracks['danmaku']
    stored = json.loads(tracks['danmaku_segments'])
    assert (set(stored), stored['commands'][0]['extra']) == ({'cid', 'segments', 'commands', 'scripts'}, {'question': 'Which?'})
    check(bilibili({**special, '/bfs/dm/a.bin': 503}), {'danmaku': 'transient'}, 101)
    limited = bilibili({**HISTORY, '/x/v2/dm/web/view': 412}, has_account=True, stat={'danmaku': 600})
    assert '/x/v2/dm/history/index' not in paths(check(limited, {'danmaku': 'rate_limited'}))
    # A source that stays broken costs only its own danmaku, and its gap is retried even if there is another.
    for broken, count in ({'/7.xml': 404}, 0), ({'/x/v2/dm/web/view': {'code': -404}}, 0), ({**special, '/bfs/dm/a.bin': 404}, 1):
        check(bilibili({**HISTORY, **broken}, has_account=True, stat={'danmaku': 900}), {'danmaku': 'transient'}, 600 + count)
        check(bilibili(broken, stat={'danmaku': 900}), {'danmaku': 'transient'}, 100 + count)


def check_bilibili_episodes() -> None:
    def episode(count: object, *options: str, has_account: bool = False, size: int = 500) -> Result:
        routes = {**HISTORY, '/7.xml': xml((), size), '/pgc/season/episode/web/info': count}
        return bilibili(routes, *options, has_account=has_account, url=canned.EPISODE_URL)

    many = {'code': 0, 'data': {'stat': {'dm': 600}}}
    check(episode({'code': 0, 'data': {'stat': {'dm': 100}}}), {})
    check(episode(many), {'danmaku': 'login'})
    until = check(episode(many, has_account=True), {}, 600).info['danmaku_until']
    # Releases recorded this time without reading the older danmaku.
    check(episode(many, '--danmaku-until', str(until), has_account=True), {}, 600)
    check(episode(503), {'danmaku': 'transient'})
    check(episode(503, has_account=True, size=100), {'danmaku': 'transient'}, 600)
    # Without a count, a full pool shows that there are more.
    check(episode(404), {})
    check(episode({'code': -404}, size=100), {'danmaku': 'login'})
    check(episode(404, has_account=True, size=100), {}, 600)


def check_bilibili_comments() -> None:
    for response, missing in (412, {'comments': 'rate_limited'}), ({'code': -412}, {'comments': 'rate_limited'}), ({'code': 12002}, {}):
        check(bilibili({'/x/v2/reply': response}, stat={'reply': 90}), missing)
    broken = bilibili({'/x/v2/reply': lambda query: comments(range(1, 21)) if query['pn'] == '1' else 503})
    assert len(check(broken, {'comments': 'transient'}).info['comments']) == 20
    check(bilibili({}, stat={'reply': 90}), {'comments': 'login'})
    check(bilibili({}, stat={'reply': 9}), {})
    check(bilibili({}, has_account=True, stat={'reply': 90}), {})
    check(bilibili(EXPIRED, has_account=True, stat={'reply': 90}), {'comments': 'login'})
    thread = bilibili({'/x/v2/reply': comments(range(1, 2), rcount=7), '/x/v2/reply/reply': comments(range(2, 9), parent=1)})
    assert len(check(thread, {}).info['comments']) == 8

    def newest_first(query: dict, pages: int = 99) -> dict:
        """The comments 1,500 to 1 at the times of their numbers. The first is pinned, and every hundredth has a reply."""
        assert query['sort'] == '0', query
        numbers = range(1_500, 0, -1)[:pages * 20][int(query['pn']) * 20 - 20:][:20]
        rows = [{'rpid': number, 'ctime': number, 'rcount': int(number % 100 == 0)} for number in numbers]
        return {'code': 0, 'data': {'replies': rows, 'top_replies': [{'rpid': 1, 'ctime': 1}], 'page': {'count': 1_515}}}

    routes = {'/x/v2/reply': newest_first, '/x/v2/reply/reply': lambda query: comments([-int(query['root'])], parent=1)}
    later = check(bilibili(routes, '--comments-until', '1010'), {})
    assert {comment['id'] for comment in later.info['comments']} == {1, *range(1_001, 1_501), *range(-1_500, -1_000, 100)}
    assert paths(later).count('/x/v2/reply') == 25
    check(bilibili({**routes, '/x/v2/reply': lambda query: newest_first(query, 3)}, '--comments-until', '1010'), {'comments': 'login'})


def check_bilibili_media() -> None:
    check(bilibili({}, qualities=(80, 32)), {'formats': 'login'})
    check(bilibili({}, qualities=(32, 16)), {})
    check(bilibili({}, audio=None), {'formats': 'forbidden'})
    check(bilibili({'/x/player/wbi/v2': 503}), {'subtitles': 'transient'})
    check(bilibili({'/x/player/wbi/v2': {'data': {'need_login_subtitle': True}}}), {'subtitles': 'login'})
    for refusal in 412, {'code': -799}:
        check(bilibili({'/x/player/pagelist': refusal}, videos=3), {'video': 'rate_limited'}, 0)


def check_failing_requests() -> None:
    """A site can move any of its APIs. Only the first request is about the link itself, and the node probes another video for that."""
    for url, routes in [(canned.NICONICO_URL, canned.niconico_routes(0, lambda body: canned.niconico_page(0, [], body))),
                        (canned.BILIBILI_URL, canned.bilibili_routes()), (canned.EPISODE_URL, canned.bilibili_routes())]:
        _, *later = dict.fromkeys(paths(canned.fetch(PLUGINS, url, routes)))
        assert later, url
        for path in later:
            for status in 400, 403, 404, 410, 503:
                result = canned.fetch(PLUGINS, url, {**routes, path: (status, {'meta': {'status': status, 'errorCode': 'NOT_FOUND'}})})
                assert result.missing.get('video') != 'gone', (url, path, status)
    assert bilibili({'/video/BV1': 404}).missing == {'video': 'gone'}


def check_previews() -> None:
    for seconds, missing, danmaku in (60, {'video': 'login'}, 0), (4, {}, 100):
        check(bilibili({}, is_upower_exclusive=True, pages=[{'cid': 7, 'part': '', 'duration': seconds}]), missing, danmaku)
    for site, response, whole, preview in (
        ('BiliBiliBangumi', '{"raw": {"data": {"play_video_type": "%s"}}}', 'whole', 'preview'),
        ('BiliBiliBangumi', '{"result": {"play_check": {"play_detail": "%s"}}}', 'PLAY_WHOLE', 'PLAY_PREVIEW'),
        ('Medici', '{"video": {"is_limited_by_user_access": true, "is_full_video": %s}}', 'true', 'false'),
        ('NewsPicks', '{"props": {"pageProps": {"fragment": {"movie": {"viewable": "PARTIAL_FREE", "canWatch": %s}}}}}', 'true', 'false'),
    ):
        ydl = Paced(Order(), {}, False)
        for text, expected in ('{"video": {}}', False), (response % whole, False), (response % preview, True):
            ydl.get_info_extractor(site)._search_json('=', f'={text}', 'data', None)
            assert ydl.is_preview == expected, text


def check_youtube() -> None:
    written, automatic = {'vssId': '.en'}, {'vssId': 'a.en', 'kind': 'asr'}
    assert originals.lacks_subtitles([written], {'subtitles': {'live_chat': []}})
    assert originals.lacks_subtitles([written, automatic], {'subtitles': {'en': []}})
    assert not originals.lacks_subtitles([written, written, automatic], {'subtitles': {'en': []}, 'automatic_captions': {'en': []}})

    def kind_after(attempts: int) -> str | None:
        ydl = Paced(Order(), {'no_warnings': True}, False)

        def extract() -> None:
            for retry in ydl.get_info_extractor('Youtube').RetryManager(fatal=False):
                if retry.attempt <= attempts:
                    retry.error = yt_dlp.utils.ExtractorError('Any text', expected=True)

        try:
            attachments.download_comments(ydl, extract, 'none.json')
        except TransportError as error:
            return failures.kind_of(error)
        return None

    assert (kind_after(3), kind_after(4)) == (None, 'transient')


check_niconico()
check_bilibili_danmaku()
check_bilibili_union()
check_bilibili_episodes()
check_bilibili_comments()
check_bilibili_media()
check_failing_requests()
check_previews()
check_youtube()
