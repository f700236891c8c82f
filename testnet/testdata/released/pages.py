"""The promise for pages whose links people post: they open, and they show a video only to those who could see it."""

import html
import re
import urllib.parse
from typing import Any

from nodes import Node, quote

POSTED_PAGE = re.compile(r'/((watch|embed|shared|lists|creators/[^/?]+)/[^/?]+|groups/(ticket|follow|[^/?]+/progress))(\?.*)?')
# Routes for apps begin with a capital letter.
PAGE = re.compile(r'/(?!api/v1/|feeds/|healthz|oembed|[A-Z]).*')
MAX_REDIRECTS = 5


def path_of(name: str) -> str:
    """The path in the name of a recorded response, such as `nobody /watch/x`."""
    return name[name.find(' /') + 1 :]


def video_on_page(node: Node, path: str) -> dict[str, Any]:
    if match := re.match(r'/(?:watch|embed)/([^/?]+)', path):
        return node.get('/api/v1/videos/' + match[1]) or {}
    made = node.check.made
    for link in (*made.get('shared', {}).values(), *made.get('homes', {}).get('decided', {}).get('links', {}).values()):
        if link['path'] == path:
            return node.get('/api/v1/videos/' + quote(link['video'])) or {}
    return {}


def open_page(node: Node, path: str, credential: str) -> dict[str, bool]:
    """Follows redirects inside the node. `shows` is true if the page contains the title or the manifest of its video."""
    target = path
    for _ in range(MAX_REDIRECTS + 1):
        status, body, headers = node.send('GET', target, who=credential)
        location = urllib.parse.urljoin(node.base + target, headers.get('location', '')).partition('#')[0]
        if status // 100 != 3 or not location.startswith(node.base + '/'):
            break
        target = location.removeprefix(node.base)
    video, text = video_on_page(node, path), html.unescape(body.decode(errors='replace'))
    return {
        'opens': status == 200 and headers.get('content-type', '').startswith('text/html') and not target.startswith('/login'),
        'shows': bool(video.get('manifest')) and (video['manifest'] in text or video['title'] in text),
    }


def page_promise(recorded: dict[str, Any]) -> dict[str, bool]:
    # The first two releases recorded only the status and the content type.
    if not recorded.get('opens', recorded.get('status') == 200):
        return {'shows': False}
    return {'opens': True, 'shows': True} if recorded.get('shows') else {'opens': True}


def with_page_promises(responses: dict[str, Any]) -> dict[str, Any]:
    """Reduces the posted pages to their promise, and leaves out all other pages. Other responses stay unchanged."""
    promised = {}
    for name, recorded in responses.items():
        if POSTED_PAGE.fullmatch(path_of(name)):
            promised[name] = page_promise(recorded)
        elif not PAGE.fullmatch(path_of(name)):
            promised[name] = recorded
    return promised
