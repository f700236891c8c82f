"""Checks that the lists of Niconico and Bilibili have their counts and hidden videos. Functions replace the network.

usage: site_lists.py PLUGINS
"""
import sys
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import NamedTuple

from horahora_driver import canned

PLUGINS = sys.argv[1]
SPACE_URL = 'https://space.bilibili.com/7/video'
UPLOADS = '/x/space/wbi/arc/search'
COLLECTION = '/x/polymer/web-space/seasons_archives_list'
CHALLENGE = {'code': 0, 'data': {'v_voucher': 'voucher_1'}}


class Listed(NamedTuple):
    ids: list[str]
    announced: int | None
    # The kind of the failure, or the reasons for what was left out.
    problems: list[str]
    requests: int


def listed(url: str, routes: canned.Routes, cache: str | None = None) -> Listed:
    with canned.responding({**canned.bilibili_routes(), '/7': b'<p>', **routes}) as requests:
        events = canned.drive(['list', '0', '9999', '.', '--plugin-dirs', PLUGINS, f'--cache-dir={cache}' if cache else '--no-cache-dir', '--', url])
    # The node ends a list after 30 requests that bring neither a video nor an inner list.
    steps = ''.join('?' if event['t'] == 'ask' else '.' for event in events if event['t'] in ('ask', 'item', 'list'))
    assert '?' * 31 not in steps, url
    count = next((event['count'] for event in events if event['t'] == 'source'), None)
    return Listed([event['id'] for event in events if event['t'] == 'item'], count and count + sum(event.get('more', 0) for event in events),
                  [event.get('kind') or event['reason'] for event in events if event['t'] in ('failure', 'unusable')],
                  sum(COLLECTION in request.url for request in requests))


def page_of(rows: Sequence, number: str) -> list:
    return list(rows[int(number) * 2 - 2:int(number) * 2])


def space(days: Sequence[int], episodes: Sequence[int], hidden_at: int) -> canned.Routes:
    """Videos are named after their days. The upload of the day `hidden_at` stands for the episodes."""
    meta = {'id': 5, 'attribute': 156, 'ep_count': len(episodes)}
    rows = [{'bvid': f'BV{day}', 'mid': 7, 'created': day, 'meta': meta if day == hidden_at else None} for day in days]
    return {
        UPLOADS: lambda query: {'code': 0, 'data': {'list': {'vlist': page_of(rows, query['pn'])}, 'page': {'ps': 2, 'count': len(rows)}}},
        COLLECTION: lambda query: {'code': 0, 'data': {
            'archives': [{'bvid': f'BV{day}', 'pubdate': day} for day in page_of(episodes, query['page_num'])],
            'page': {'page_size': 2, 'total': len(episodes)}}}}


def named(*days: int) -> list[str]:
    return [f'BV{day}' for day in days]


def check_hidden_collections() -> None:
    days = [8, 7, 5, 3, 2]
    with tempfile.TemporaryDirectory() as cache:
        first = Listed(named(8, 7, 6, 5, 4, 3, 2, 1), 8, [], 2)
        assert (found := listed(SPACE_URL, space(days, [1, 4, 6, 7], 7), cache)) == first, found
        assert (found := listed(SPACE_URL, space(days, [1, 4, 6, 7], 7), cache)) == first._replace(requests=0), found
        assert (found := listed(SPACE_URL, space(days, [1, 4, 6, 7, 9], 7), cache)) == (['BV9', *first.ids], 9, [], 3), found
    found = listed(SPACE_URL, {**space(days, [7], 7), COLLECTION: 404})
    assert found.ids == named(8, 5, 3, 2) and found.problems[0].startswith('the list could not be read'), found


def check_challenges() -> None:
    routes = space([4, 3, 2, 1], [2], 2)
    cut = {**routes, UPLOADS: lambda query: routes[UPLOADS](query) if query['pn'] == '1' else CHALLENGE}
    assert (found := listed(SPACE_URL, cut)) == (named(4, 3), 4, ['rate_limited'], 0), found
    for url, path in [(SPACE_URL, UPLOADS), (SPACE_URL, COLLECTION), ('https://space.bilibili.com/7/lists/5', COLLECTION),
                      ('https://space.bilibili.com/7/lists/5?type=series', '/x/series/archives'),
                      ('https://search.bilibili.com/all?keyword=a', '/x/web-interface/wbi/search/type')]:
        assert (found := listed(url, {**routes, path: CHALLENGE})).problems == ['rate_limited'], (url, found)
    video = canned.fetch(PLUGINS, canned.BILIBILI_URL, {**canned.bilibili_routes(), '/x/player/wbi/playurl': CHALLENGE})
    assert video.missing == {'video': 'rate_limited'}, video.missing


def check_counts() -> None:
    def items(query: dict, key: str) -> list:
        return [{key: {'id': 'sm1'}}] * (query.get('page', '1') == '1')

    routes = {
        '/v2/users/7/videos': lambda query: {'data': {'totalCount': 3, 'items': items(query, 'essential')}},
        '/v2/mylists/7': lambda query: {'data': {'mylist': {'totalItemCount': 3, 'items': items(query, 'video')}}},
        '/v2/series/7': lambda query: {'data': {'detail': {}, 'totalCount': 3, 'items': items(query, 'video')}}}
    for kind in 'user', 'mylist', 'series':
        assert (found := listed(f'https://www.nicovideo.jp/{kind}/7', routes)) == (['sm1'], 3, [], 0), (kind, found)
    assert (found := listed('https://space.bilibili.com/7/lists/5', space([], [1, 2, 3], 0))) == (named(1, 2, 3), 3, [], 2), found


def search(count: int, dates: str) -> canned.Routes:
    """Three videos share each second. The site shows 100 results, and `dates` is what it does with a range of dates."""
    def respond(query: dict) -> dict:
        rows = [{'bvid': f'BV{number}', 'pubdate': 100 + number // 3} for number in reversed(range(count))]
        if query['order'] == 'click':
            rows.reverse()
        if 'pubtime_end_s' in query and dates != 'ignored':
            rows = [row for row in rows if dates == 'applied' and row['pubdate'] < int(query['pubtime_end_s'])]
        rows = rows[:100]
        return {'code': 0, 'data': {'numPages': (len(rows) + 1) // 2, 'numResults': len(rows), 'result': page_of(rows, query['page'])}}

    return {'/x/web-interface/wbi/search/type': respond}


def check_end_of_search() -> None:
    url = 'https://search.bilibili.com/all?keyword=a&order='
    for count in 0, 5, 100, 230:
        found = listed(f'{url}pubdate', search(count, 'applied'))
        assert (found.ids, found.problems) == (named(*reversed(range(count))), []), found
    for order in 'click', 'totalrank':
        found = listed(url + order, search(230, 'applied'))
        assert (sorted(found.ids), found.problems) == (sorted(named(*range(230))), []), found
    for dates in 'ignored', 'refused':
        found = listed(f'{url}pubdate', search(230, dates))
        assert (len(found.ids), found.problems) == (100, ['the site does not show it']), found
    routes = {'/x/web-interface/wbi/search/type': lambda query: {
        'code': 0, 'data': {'numPages': 50, 'numResults': 50, 'result': [{'bvid': f'BV{query["page"]}'}]}}}
    found = listed('https://search.bilibili.com/all?keyword=a', routes)
    assert (len(found.ids), found.problems) == (50, ['the site does not show it']), found


def check_continued_tag() -> None:
    """A listing continues at any depth with a few requests. Three videos share each second."""
    total = 250_000

    def search(query: dict[str, str]) -> dict:
        assert int(query['_offset']) <= 100_000, query
        first = 3 * (canned.START - int(datetime.fromisoformat(until).timestamp())) if (until := query.get('filters[startTime][lte]')) else 0
        rows = [{'contentId': f'sm{number}', 'startTime': datetime.fromtimestamp(canned.START - number // 3, UTC).isoformat()}
                for number in range(first + int(query['_offset']), total)[:100]]
        return {'meta': {'status': 200, 'totalCount': total - first}, 'data': rows}

    for skip in 0, 250, 99_950, 100_000, 150_050, 249_000:
        with canned.responding({'/api/v2/snapshot/video/contents/search': search}) as requests:
            events = canned.drive(['list', str(skip), '150', '.', '--plugin-dirs', PLUGINS, '--no-cache-dir', '--', 'https://www.nicovideo.jp/tag/a'])
        skipped = next(event['skipped'] for event in events if event['t'] == 'source')
        assert 0 <= skip - skipped < 110 and len(requests) <= 6, (skip, skipped, len(requests))
        assert [event['id'] for event in events if event['t'] == 'item'] == [f'sm{skipped + at}' for at in range(150)], skip


def check_continued_search() -> None:
    """Attempts that each get a few requests reach the end of a search, and repeat only the last page."""
    for order, limit in ('pubdate', 7), ('click', 60):
        url, ids = f'https://search.bilibili.com/all?keyword=a&order={order}', list[str]()
        (path, respond), = search(400, 'applied').items()
        continuation = ''
        for _ in range(60):
            pages = iter(range(limit))
            routes = {path: lambda query, pages=pages, respond=respond: CHALLENGE if next(pages, None) is None else respond(query)}
            with canned.responding({**canned.bilibili_routes(), **routes}):
                events = canned.drive(['list', str(len(ids)), '9999', '.', '--plugin-dirs', PLUGINS, '--no-cache-dir', '--', url + continuation])
            assert next(event['skipped'] for event in events if event['t'] == 'source') == len(ids), events
            ids += [event['id'] for event in events if event['t'] == 'item']
            if not any(event['t'] in ('failure', 'unusable') for event in events):
                break
            continuation = f'&continue_before={[event["before"] for event in events if event["t"] == "position"][-1]}'
        else:
            raise AssertionError(f'the search by {order} does not end')
        assert set(ids) == set(named(*range(400))) and len(ids) < 650, (order, len(ids))
    for dates in 'ignored', 'refused':
        found = listed('https://search.bilibili.com/all?keyword=a&continue_before=120', search(230, dates))
        assert not found.ids and 'the site does not show it' in found.problems, found


check_continued_search()
check_continued_tag()
check_hidden_collections()
check_challenges()
check_counts()
check_end_of_search()
