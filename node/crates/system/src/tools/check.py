"""Tests a version of yt-dlp before it replaces the current one. It runs through the node's own driver, must recognise known links,
and must download a test video from a local server unchanged, but only if access to this computer is allowed.
Then Deno must run a script, which YouTube needs.

usage: check.py DRIVER PLUGIN_DIRS        (DRIVER is the source text of the driver; HORAHORA_YTDLP names the yt-dlp to test)
       check.py                           (tests only Deno)

Exit status: 1 if yt-dlp failed, 100 if Deno failed, 128 plus the signal if Deno was killed.
"""
import http.server
import json
import os
import subprocess
import sys
import sysconfig
import tempfile
import threading
from typing import NoReturn

KNOWN = {
    'https://www.nicovideo.jp/watch/sm9': ('video', 'sm9'),
    'https://www.nicovideo.jp/tag/VOCALOID': ('playlist', 'VOCALOID'),
    'https://www.youtube.com/watch?v=dQw4w9WgXcQ': ('video', 'dQw4w9WgXcQ'),
    'https://www.bilibili.com/video/BV1GJ411x7h7': ('video', 'BV1GJ411x7h7'),
}
PAGE = b'<!doctype html><title>Canned</title><video src="/canned.mp4"></video>'
# yt-dlp only copies the data, so it does not have to be a real video.
VIDEO = b'\0\0\0\x18ftypmp42\0\0\0\0mp42isom' + bytes(range(256)) * 256
ASKED = []
# yt-dlp runs Deno with these options. The last one reads the script from the standard input.
DENO_ARGS: list[str] = ['run', '--ext=js', '--no-code-cache', '--no-prompt', '--no-remote', '--no-lock', '--node-modules-dir=none',
                        '--no-config', '--no-npm', '--cached-only', '-']
DENO_FAILED: int = 100
SIGNAL_STATUS: int = 128


class Site(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        ASKED.append(self.path)
        body, kind = (PAGE, 'text/html') if self.path == '/watch' else (VIDEO, 'video/mp4')
        self.send_response(200)
        self.send_header('Content-Type', kind)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        if self.command == 'GET':
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *args):
        pass


def drive(mode, folder, *args, inside=''):
    driver, plugins = sys.argv[1:3]
    command = [sys.executable, '-I', '-X', 'utf8', '-c', driver, mode, '0', '1', str(os.getpid()), folder,
               '--plugin-dirs', plugins, '--proxy', '', *args]
    done = subprocess.run(command, input='\n' * 100, capture_output=True, text=True, timeout=120, check=False,
                          env={**os.environ, 'HORAHORA_INSIDE': inside})
    events = [json.loads(line) for line in done.stdout.splitlines() if line.startswith('{')]
    if done.returncode or not events:
        sys.exit(f'yt-dlp did not run: {done.stderr.strip()[-400:]}')
    return events


def check_ytdlp(folder: str) -> None:
    for (url, wanted), event in zip(KNOWN.items(), drive('inspect', folder, '--', *KNOWN), strict=True):
        if (event.get('kind'), event.get('id')) != wanted:
            sys.exit(f'{url} was recognised as {event.get("kind")} {event.get("id")}')
    server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Site)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f'http://127.0.0.1:{server.server_address[1]}/watch'
    options = '-P', folder, '-o', 'media.%(ext)s', '--', url
    last = drive('fetch', folder, *options, inside='yes')[-1]
    if last.get('t') != 'done':
        sys.exit(f'the test video was not downloaded: {last.get("message")}')
    with open(os.path.join(folder, last['media'][0][0]), 'rb') as file:
        if file.read() != VIDEO:
            sys.exit('the test video was changed during the download')
    ASKED.clear()
    last = drive('fetch', folder, *options)[-1]
    if last.get('kind') != 'refused' or ASKED:
        sys.exit('yt-dlp accessed this computer although it was not allowed')


def check_deno() -> None:
    deno = os.path.join(sysconfig.get_path('scripts'), 'deno')
    try:
        done = subprocess.run([deno, *DENO_ARGS], input='console.log(6 * 7)', capture_output=True, text=True, timeout=120,
                              check=False, env={**os.environ, 'DENO_NO_UPDATE_CHECK': '1', 'NO_COLOR': '1'})
    except (OSError, subprocess.TimeoutExpired) as error:
        fail(DENO_FAILED, f'Deno did not run: {error}')
    if done.returncode < 0:
        fail(SIGNAL_STATUS - done.returncode, f'Deno was killed by signal {-done.returncode}')
    # yt-dlp also takes any error output for a failure.
    if done.returncode or done.stderr or done.stdout.strip() != '42':
        fail(DENO_FAILED, f'Deno did not run a script: {" ".join(done.stderr.split())[:400] or "wrong result"}')


def fail(status: int, message: str) -> NoReturn:
    print(message, file=sys.stderr)
    sys.exit(status)


if sys.argv[1:]:
    with tempfile.TemporaryDirectory() as temporary:
        check_ytdlp(temporary)
check_deno()
print('ok')
