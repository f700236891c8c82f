"""Runs the driver on canned responses of Niconico and Bilibili, without a network. The responses follow what the extractors read."""
import contextlib
import io
import json
import pathlib
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import yt_dlp  # type: ignore[import-untyped]
from yt_dlp.networking import Request, Response  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import HTTPError  # type: ignore[import-untyped]

from .order import Order
from .run import run
from .values import Info

# By the path of a URL: a status, a body, both, or a function of the request's query or JSON that returns one of these.
Routes = dict[str, Any]

# Noon in China.
START = 1_600_056_000
DAY_S = 86_400
NICONICO_URL = 'https://www.nicovideo.jp/watch/sm9'
BILIBILI_URL = 'https://www.bilibili.com/video/BV1'
EPISODE_URL = 'https://www.bilibili.com/bangumi/play/ep5'
# The part of a video on Bilibili that the node chooses.
CID = 7
COOKIES = '.nicovideo.jp\tTRUE\t/\tFALSE\t0\tuser_session\tx\n.bilibili.com\tTRUE\t/\tFALSE\t0\tSESSDATA\tx\n'


class Result(NamedTuple):
    # The kind of each gap by part. The failure of the whole download has the key `video`.
    missing: dict[str, str | None]
    danmaku: int
    info: Info
    requests: list[Request]
    # The text of each file with danmaku, by the name of its track.
    tracks: dict[str, str]
    events: list[Info]


class Node(io.StringIO):
    """Replies to all events. Only the choice of a part needs a text."""

    def readline(self, size: int = -1, /) -> str:  # type: ignore[override]
        return f'{CID} BV1\n'


def drive(args: list[str], allows_private: bool = True) -> list[Info]:
    """Carries out an order in this process, and returns its events."""
    stdin, sys.stdin = sys.stdin, Node()
    try:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            run(Order.parse(args, allows_private))
    finally:
        sys.stdin = stdin
    return [json.loads(line) for line in output.getvalue().splitlines() if line.startswith('{')]


@contextlib.contextmanager
def responding(routes: Routes) -> Iterator[list[Request]]:
    """Replaces the network, and collects the requests."""
    requests: list[Request] = []

    def respond(_: object, request: Request) -> Response:
        requests.append(request)
        link = urllib.parse.urlsplit(request.url)
        route = routes.get(link.path, 404)
        if callable(route):
            route = route(json.loads(request.data) if request.data else dict(urllib.parse.parse_qsl(link.query)))
        status, body = route if isinstance(route, tuple) else (route, b'') if isinstance(route, int) else (200, route)
        response = Response(io.BytesIO(body if isinstance(body, bytes) else json.dumps(body).encode()), request.url, {}, status)
        if status != 200:
            raise HTTPError(response)
        return response

    urlopen, yt_dlp.YoutubeDL.urlopen = yt_dlp.YoutubeDL.urlopen, respond
    try:
        yield requests
    finally:
        yt_dlp.YoutubeDL.urlopen = urlopen


def fetch(plugins: str, url: str, routes: Routes, options: Sequence[str] = (), has_account: bool = False) -> Result:
    """Downloads everything of a video but its media."""
    with tempfile.TemporaryDirectory() as name, responding(routes) as requests:
        folder = pathlib.Path(name)
        (folder / 'jar').write_text('# Netscape HTTP Cookie File\n' + COOKIES * has_account)
        events = drive([
            'fetch', '0', '9', name, *options, '--plugin-dirs', plugins, '--cookies', f'{name}/jar', '--no-cache-dir',
            '--ies', 'niconico.*,bilibili.*', '-f', 'bv*+ba/b*', '--skip-download', '--write-info-json', '--write-comments', '--write-subs',
            '--sub-langs=all', '-o', 'media', '-P', name, '--', url])
        if events[-1]['t'] == 'failure':
            return Result({'video': events[-1]['kind']}, 0, {}, requests, {}, events)
        done = next(event for event in events if event['t'] == 'done')
        reports = [*done['missing'], *events]
        files = [file for event in events if event.get('part') == 'danmaku' for file in event.get('files', ())]
        tracks = {track: (folder / file).read_text() for track, _, file in files}
        danmaku = tracks.get('danmaku', '').count('<d ') + len(json.loads(tracks.get('comments', '[]')))
        return Result({one['part']: one['kind'] for one in reports if 'kind' in one}, danmaku,
                      json.loads((folder / done['info']).read_text()), requests, tracks, events)


def niconico_routes(count: int, threads: Callable[[Info], object], best: int = 360, **video: object) -> Routes:
    """A video with `count` danmaku, which guests get in 360p."""
    watch = {'meta': {'status': 200}, 'data': {
        'client': {'watchTrackId': 't'}, 'video': {'id': 'sm9', 'title': 'T', 'count': {'comment': count}, **video},
        'comment': {'nvComment': {'server': 'https://comments.invalid', 'threadKey': 'k', 'params': {'language': 'ja-jp'}}},
        'media': {'domand': {'accessRightKey': 'k', 'audios': [{'id': 'a', 'isAvailable': True}],
                             'videos': [{'id': f'v{height}', 'height': height, 'isAvailable': height == 360} for height in (best, 360)]}}}}
    return {
        '/api/watch/v3/sm9': watch, '/api/watch/v3_guest/sm9': watch, '/v1/threads': threads,
        '/v1/watch/sm9/access-rights/hls': {'data': {'contentUrl': 'https://media.invalid/m.m3u8'}},
        '/m.m3u8': b'#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=9000,CODECS="avc1.64001f,mp4a.40.2",RESOLUTION=640x360\nv360.m3u8\n'}


def niconico_page(count: int, numbers: Sequence[int], request: Info) -> Info:
    """The 100 newest danmaku before the requested time. Three share each second."""
    when = request['additionals'].get('when')
    page = [number for number in numbers if not when or START + number // 3 < when][-100:]
    comments = [{'id': str(number), 'no': number, 'postedAt': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(START + number // 3))}
                for number in page]
    return {'data': {'threads': [{'id': '1', 'fork': 'main', 'commentCount': count, 'comments': comments}]}}


def bilibili_routes(qualities: Sequence[int] = (32,), audio: str | None = 'https://media.invalid/a', **video: object) -> Routes:
    """A video and an episode with the danmaku 500 to 599. The site gives the quality 32, and announces `qualities`."""
    state = {'videoData': {'bvid': 'BV1', 'aid': 1, 'cid': CID, 'title': 'T', 'pubdate': START, 'pages': [{'cid': CID, 'part': ''}], **video}}
    formats = {'timelength': 3_000, 'support_formats': [{'quality': one} for one in qualities], 'dash': {
        'video': [{'id': 32, 'baseUrl': 'https://media.invalid/v', 'mimeType': 'video/mp4', 'codecs': 'avc1', 'height': 480}],
        'audio': [{'id': 1, 'baseUrl': audio, 'mimeType': 'audio/mp4', 'codecs': 'mp4a'}]}}
    return {
        '/video/BV1': f'window.__INITIAL_STATE__={json.dumps(state)};'.encode(),
        '/x/player/pagelist': {'code': 0, 'data': [{'page': 1, 'cid': CID + 1}, {'page': 2, 'cid': CID}]},
        '/x/web-interface/nav': {'code': 0, 'data': {'isLogin': True, 'wbi_img': {'img_url': 'a' * 32, 'sub_url': 'b' * 32}}},
        '/x/player/wbi/playurl': {'code': 0, 'data': formats},
        '/x/player/wbi/v2': {'code': 0, 'data': {}},
        '/bangumi/play/ep5': b'<p>',
        '/pgc/player/web/v2/playurl': {'code': 0, 'result': {'video_info': formats}},
        '/pgc/view/web/season': {'code': 0, 'result': {'season_id': 1, 'episodes': [
            {'id': 5, 'aid': 1, 'cid': CID, 'title': '1', 'pub_time': START}]}},
        '/pgc/season/episode/web/info': {'code': 0, 'data': {'stat': {'dm': 100}}},
        f'/{CID}.xml': xml(range(590, 600)),
        '/x/v2/dm/web/seg.so': pool(range(500, 600)),
        '/x/v2/dm/web/view': b'',
        '/x/v2/reply': comments(range(1, 4))}


def bilibili_subtitles(needs_login: bool) -> Routes:
    """One track of subtitles. With `needs_login`, accounts would get more."""
    tracks = {'subtitles': [{'lan': 'zh-CN', 'subtitle_url': 'https://media.invalid/subtitles'}]}
    return {'/x/player/wbi/v2': {'code': 0, 'data': {'need_login_subtitle': needs_login, 'subtitle': tracks}},
            '/subtitles': {'body': [{'from': 0, 'to': 1, 'content': 'T'}]}}


def sent_at(number: int) -> int:
    """Fifty danmaku are posted each day."""
    return START + number // 50 * DAY_S


def message(*fields: tuple[int, int | bytes]) -> bytes:
    """A protobuf message."""
    def varint(value: int) -> bytes:
        return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)

    return b''.join(varint(field << 3) + varint(value) if isinstance(value, int) else varint(field << 3 | 2) + varint(len(value)) + value
                    for field, value in fields)


def pool(numbers: Iterable[int]) -> bytes:
    return message(*((1, message((1, number), (8, sent_at(number)))) for number in numbers))


def xml(numbers: Iterable[int], size: int = 500) -> bytes:
    rows = ''.join(f'<d p="1.5,1,25,255,{sent_at(number)},0,abc,{number},3">x</d>' for number in numbers)
    return f'<?xml version="1.0" encoding="UTF-8"?><i><maxlimit>{size}</maxlimit>{rows}</i>'.encode()


def comments(numbers: Iterable[int], **fields: object) -> Info:
    return {'code': 0, 'data': {'replies': [{'rpid': number, 'content': {'message': 'x'}, **fields} for number in numbers]}}
