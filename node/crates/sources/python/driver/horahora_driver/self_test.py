"""Tests a version of yt-dlp before the node uses it.

It must download a file from a local server unchanged, but only if access to this computer is allowed. Otherwise the exit status is 1.
Then each site with hooks or plugins has a test of its own. The output is a JSON object with the reason for each site that failed.
"""
import functools
import http.server
import importlib
import json
import os
import pathlib
import signal
import sys
import tempfile
import threading
from collections.abc import Callable
from typing import ClassVar

from . import canned
from .client import Paced
from .failures import details_of
from .order import Order
from .values import Info

PAGE = b'<!doctype html><title>Canned</title><video src="/canned.mp4"></video>'
# yt-dlp only copies the data, so it does not have to be a real video.
VIDEO = b'\0\0\0\x18ftypmp42\0\0\0\0mp42isom' + bytes(range(256)) * 256
PLUGIN_FOLDER = 'horahora/yt_dlp_plugins/extractor'
# Ends an endless loop. A test takes a second, and a busy computer does not use up this time.
MAX_PROCESSOR_S = 100


class Mismatch(Exception):
    """A test has another result than expected."""


def test_ytdlp(plugins: str) -> None:
    # This loads the plugins and the patterns of all links once, for all tests.
    inspect(plugins, 'https://site.invalid/')
    if reason := failure_of(functools.partial(test_download, plugins)):
        sys.exit(reason)
    reasons = {site: failure_of(functools.partial(test, plugins)) for site, test in SITES.items()}
    print(json.dumps({site: reason for site, reason in reasons.items() if reason}))


def failure_of(test: Callable[[], None]) -> str:
    """Runs a test in a process of its own, so that it cannot affect the others. Returns an empty text if it passes."""
    reader, writer = os.pipe()
    if not (child := os.fork()):
        try:
            signal.setitimer(signal.ITIMER_PROF, MAX_PROCESSOR_S)
            test()
        except BaseException as error:  # noqa: BLE001 - this includes sys.exit
            os.write(writer, describe(error).encode(errors='replace'))
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader, encoding='utf-8') as pipe:
        reason = pipe.read()
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status == -signal.SIGPROF:
        return 'the test did not end'
    if status < 0:
        # A lack of memory is no verdict on a site. The node tells the signals apart, as for a shell.
        sys.exit(128 - status)
    return reason


def describe(error: BaseException) -> str:
    text = str(error) if isinstance(error, Mismatch) else f'{type(error).__name__}: {details_of(error)}'
    # An ImportError ends with the path of the module.
    return ' '.join(text.partition(' (/')[0].split()).rstrip('.')


class Site(http.server.BaseHTTPRequestHandler):
    requests: ClassVar[list[str]] = []

    def do_GET(self) -> None:
        self.requests.append(self.path)
        body, kind = (PAGE, 'text/html') if self.path == '/watch' else (VIDEO, 'video/mp4')
        self.send_response(200)
        self.send_header('Content-Type', kind)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        if self.command == 'GET':
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, format: str, *args: object) -> None:
        pass


def test_download(plugins: str) -> None:
    server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Site)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder:
        args = ['fetch', '0', '1', folder, '--plugin-dirs', plugins, '--proxy', '', '-P', folder, '-o', 'media.%(ext)s',
                '--', f'http://127.0.0.1:{server.server_port}/watch']
        last = canned.drive(args)[-1]
        if last['t'] != 'done':
            raise Mismatch(f'the test video was not downloaded: {last.get("message")}')
        if pathlib.Path(folder, last['media'][0][0]).read_bytes() != VIDEO:
            raise Mismatch('the test video was changed during the download')
        Site.requests.clear()
        if canned.drive(args, allows_private=False)[-1].get('kind') != 'refused' or Site.requests:
            raise Mismatch('yt-dlp accessed this computer although it was not allowed')


def test_niconico(plugins: str) -> None:
    import_plugins(plugins, 'niconico')
    expect_link(plugins, canned.NICONICO_URL, 'video', 'niconico', 'sm9')
    expect_link(plugins, 'https://www.nicovideo.jp/tag/VOCALOID', 'playlist', 'nicovideotagurl', 'VOCALOID')
    pages = functools.partial(canned.niconico_page, 250, range(1, 251))
    result = canned.fetch(plugins, canned.NICONICO_URL, canned.niconico_routes(250, pages, best=1080, isPrivate=True), has_account=True)
    expect_result(result, 250, {'formats': 'login'})
    if result.info.get('availability') != 'private':
        raise Mismatch('a hidden test video counted as public')


def test_bilibili(plugins: str) -> None:
    import_plugins(plugins, 'bilibili')
    expect_link(plugins, 'https://www.bilibili.com/video/BV1GJ411x7h7', 'video', 'bilibili', 'BV1GJ411x7h7')
    # The link shows the first part, and the node chooses the second.
    pages = [{'cid': canned.CID + 1, 'part': ''}, {'cid': canned.CID, 'part': ''}]
    routes = {
        **canned.bilibili_routes(qualities=(80, 32), cid=canned.CID + 1, pages=pages),
        f'/{canned.CID}.xml': canned.xml(range(450, 550)),
        **canned.bilibili_subtitles(needs_login=True),
        '/x/v2/reply': lambda query: canned.comments([1] if query.get('pn') == '1' else [], rcount=7),
        '/x/v2/reply/reply': canned.comments(range(2, 9), parent=1)}
    for url in canned.BILIBILI_URL, canned.EPISODE_URL:
        result = canned.fetch(plugins, url, routes)
        expect_result(result, 150, {'formats': 'login', 'subtitles': 'login'})
        if (count := len(result.info.get('comments') or ())) != 8:
            raise Mismatch(f'the test video got {count} of 8 comments')
    routes['/pgc/player/web/v2/playurl']['result']['play_video_type'] = 'preview'
    if canned.fetch(plugins, canned.EPISODE_URL, routes).missing != {'video': 'login'}:
        raise Mismatch('the preview of an episode counted as the whole video')


def test_youtube(plugins: str) -> None:
    """Its hook adds no data, and the site breaks old versions soonest. A missed hook is therefore only a named gap."""
    expect_link(plugins, 'https://www.youtube.com/watch?v=dQw4w9WgXcQ', 'video', 'youtube', 'dQw4w9WgXcQ')
    ydl = Paced(Order(), {}, False)
    ydl.get_info_extractor('Youtube')
    # Without a runtime that it accepts, yt-dlp only warns, and then lacks formats or whole videos.
    deno = getattr(ydl, '_js_runtimes', {}).get('deno')
    if deno and deno.info and not deno.info.supported:
        raise Mismatch(f'it does not accept Deno {deno.info.version}')


def test_web_archives(plugins: str) -> None:
    import_plugins(plugins, 'web_archives')


# By the main domains in site.rs.
SITES = {'nicovideo.jp': test_niconico, 'bilibili.com': test_bilibili, 'youtube.com': test_youtube, 'archive.org': test_web_archives}


def import_plugins(plugins: str, prefix: str) -> None:
    """Imports the plugins of a site again, because yt-dlp skips those that fail."""
    for file in sorted(pathlib.Path(plugins, PLUGIN_FOLDER).glob(f'{prefix}*.py')):
        name = f'yt_dlp_plugins.extractor.{file.stem}'
        if not sys.modules.pop(name, None):
            raise Mismatch(f'the plugin {file.name} was not loaded')
        try:
            importlib.import_module(name)
        except Exception as error:
            raise Mismatch(f'the plugin {file.name} could not be imported: {describe(error)}') from error


def inspect(plugins: str, url: str) -> Info:
    return canned.drive(['inspect', '0', '1', '.', '--plugin-dirs', plugins, '--', url])[-1]


def expect_link(plugins: str, url: str, kind: str, extractor: str, ident: str) -> None:
    event = inspect(plugins, url)
    if (event['kind'], event['extractor'], event['id']) != (kind, extractor, ident):
        raise Mismatch(f'{url} was recognised as {event["kind"]} {event["extractor"]}:{event["id"]}')


def expect_result(result: canned.Result, danmaku: int, missing: dict[str, str]) -> None:
    if 'video' in result.missing:
        raise Mismatch(f'the test video was not downloaded: {details_of(result.events[-1]["message"])}')
    if result.danmaku != danmaku:
        raise Mismatch(f'the test video got {result.danmaku} of {danmaku} danmaku')
    if wrong := [part for part in {**missing, **result.missing} if result.missing.get(part, '') != missing.get(part, '')]:
        raise Mismatch(f'the test video was not compared with the site: {", ".join(wrong)}')
