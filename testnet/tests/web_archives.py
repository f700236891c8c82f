"""Checks which copy the plugin for web archives chooses. It runs in the driver, with prepared responses instead of a network.

usage: web_archives.py PLUGINS
"""
import io
import json
import runpy
import sys
from typing import Any

import yt_dlp
from horahora_driver import client
from horahora_driver.order import Order
from yt_dlp.networking import Request, Response
from yt_dlp.networking.exceptions import HTTPError

client.ARCHIVE_RETRY_PAUSES_S = (0, 0)
plugin = runpy.run_path(f'{sys.argv[1]}/horahora/yt_dlp_plugins/extractor/web_archives.py')
ydl = client.Paced(Order(), {'quiet': True, 'no_warnings': True})
ydl.paced = False

VIDEO = 'removed____'
PAGE = '<title>Saved - YouTube</title><meta itemprop="duration" content="PT1M">'


def find(responses: dict[str, Any], **options: object) -> dict[str, Any]:
    """Each key is a part of a URL. Its value is a body, a status, or a list of them for successive requests."""
    def respond(_: object, request: Request) -> Response:
        known = {'/metadata/': {}, '/cdx/': '[]', '/2id_/': '', '/v.mp4': '', 'watch?v=': PAGE}
        body = next((body for part, body in [*responses.items(), *known.items()] if part in request.url), 404)
        body = body.pop(0) if isinstance(body, list) else body
        if isinstance(body, int):
            raise HTTPError(Response(io.BytesIO(), request.url, {}, body))
        return Response(io.BytesIO((body if isinstance(body, str) else json.dumps(body)).encode()), request.url, {})

    yt_dlp.YoutubeDL.urlopen = respond
    ydl.params = {**ydl.requested, **options}
    return plugin['HorahoraWebArchivesIE'](ydl).extract(f'https://archive.org/#horahora=youtube:{VIDEO}')


def choice(responses: dict[str, Any], **options: object) -> str:
    try:
        return ' '.join(file.get('format_id', 'item') for file in find(responses, **options)['formats'])
    except yt_dlp.utils.ExtractorError as error:
        return 'miss' if error.orig_msg == plugin['MISS'] else 'outage'


def wayback(*itags: int) -> dict[str, Any]:
    """18 has 360 lines, and 22 has 720. 137 has only video, and 140 only audio."""
    return {'videoinfo': {'formats': [{'url': f'https://media.example/?itag={itag}'} for itag in itags]}}


def item(height: int | None, *names: str, **info: object) -> dict[str, Any]:
    files = [{'name': f'v.{name}', 'source': 'original', 'size': '900', 'height': height} for name in ('mp4', 'info.json', *names)]
    return {'/metadata/': {'files': files}, 'info.json': {'id': VIDEO, 'extractor': 'youtube', 'title': 'Uploaded', **info}}


def check_choices() -> None:
    for expected, responses in [
        ('18', {**wayback(18, 22), 'itag=22': 404}),
        ('18', {**wayback(18, 22), 'itag=22': 500}),
        ('18 22', {**wayback(18, 22), 'itag=22': [503, '']}),
        ('miss', {**wayback(18), 'itag=18': 404}),
        ('outage', {**wayback(18), 'itag=18': 503}),
        ('outage', {**wayback(137, 140), 'itag=140': 503}),
        ('outage', {'/metadata/': 503}),
        ('item', {**wayback(22), 'itag=22': 404, **item(360)}),
        ('item', {**wayback(137, 140), 'itag=140': 404, **item(360)}),
        ('item', {**wayback(18), **item(720, duration=61)}),
        ('item', {**wayback(18), 'watch?v=': 503, **item(360)}),
        ('18', {**wayback(18), **item(360)}),
        ('18', {**wayback(18), **item(None)}),
        ('18', {**wayback(18), **item(720, duration=30)}),
        ('18', {**wayback(18), **item(720), '/v.mp4': 403}),
        ('18', {**wayback(18), '/metadata/': 503}),
        ('item', item(360, id='other', display_id=VIDEO)),
        ('miss', item(360, id='other')),
    ]:
        assert choice(responses) == expected, (expected, responses)
    both = {**wayback(18), **item(720)}
    assert choice(both, max_filesize=800) == choice(both, format_sort=['res:480']) == '18'


def check_retries() -> None:
    assert find({**wayback(18), 'watch?v=': [503, 502, PAGE]})['title'] == 'Saved'
    assert find({**wayback(18), 'watch?v=': 503})['title'] == VIDEO
    limited = [429, {}]
    assert choice({'/metadata/': limited}) == 'outage' and limited == [{}]


def check_texts() -> None:
    chapter, comment = {'start_time': 0, 'title': 'Opening'}, {'id': 7, 'text': 'First'}
    responses = item(360, 'en.vtt', 'comments.json', 'danmaku.xml', 'annotations.xml',
                     chapters=[chapter, {'start_time': 'x'}, 5], comments=[{**comment, 'url': 'x'}, None])
    found = find(responses, getcomments=True)
    assert list(found['subtitles']) == ['comments', 'danmaku', 'en'], found
    assert (found['chapters'], found['comments']) == ([chapter], [comment]), found
    assert 'comments' not in find(responses)


check_choices()
check_retries()
check_texts()
