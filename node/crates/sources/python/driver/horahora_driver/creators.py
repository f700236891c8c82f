"""Reads the picture and the description of a creator from their page on YouTube, Niconico or Bilibili."""
import base64
import json
import re
from typing import TYPE_CHECKING, Any

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.networking import Request  # type: ignore[import-untyped]

from .events import say
from .lists import follow
from .values import text

if TYPE_CHECKING:
    from .client import Paced

MAX_PICTURE_BYTES = 96 << 10
MAX_RESPONSE_BYTES = 1 << 20
MAX_DESCRIPTION = 5_000
SIGNATURES: dict[bytes, str] = {b'\xff\xd8\xff': 'jpeg', b'\x89PNG': 'png', b'RIFF': 'webp', b'GIF8': 'gif'}


def read_creator(ydl: 'Paced', url: str) -> None:
    if found := re.search(r'nicovideo\.jp/user/(\d+)', url):
        user = call(ydl, f'https://nvapi.nicovideo.jp/v1/users/{found[1]}', {'X-Frontend-Id': '6'})['data']['user']
        ident, description, picture = found[1], utils.clean_html(user.get('description')), utils.traverse_obj(user, ('icons', 'large'))
    elif found := re.search(r'space\.bilibili\.com/(\d+)', url):
        card = call(ydl, f'https://api.bilibili.com/x/web-interface/card?mid={found[1]}', {'Referer': url})['data']['card']
        # The suffix makes the server scale the picture.
        ident, description, picture = found[1], card.get('sign'), card.get('face') and f'{card["face"]}@160w_160h.jpg'
    else:
        channel, _ = follow(ydl, url)
        avatar = utils.traverse_obj(channel, ('thumbnails', lambda _, one: one['id'] == 'avatar_uncropped', 'url', any))
        ident, description, picture = channel['channel_id'], channel.get('description'), avatar and avatar.replace('=s0', '=s176')
    say(t='creator', id=ident, description=(text(description) or '')[:MAX_DESCRIPTION], picture=picture_at(ydl, picture) if picture else None)


def call(ydl: 'Paced', url: str, headers: dict[str, str]) -> Any:
    with ydl.urlopen(Request(url, headers=headers)) as response:
        return json.loads(response.read(MAX_RESPONSE_BYTES))


def picture_at(ydl: 'Paced', url: str) -> str | None:
    """The picture as a `data:` URL, so that pages load nothing from the site."""
    ydl.paced = False
    with ydl.urlopen(Request(url)) as response:
        data = response.read(MAX_PICTURE_BYTES + 1)
    form = next((form for start, form in SIGNATURES.items() if data.startswith(start)), None)
    return f'data:image/{form};base64,{base64.b64encode(data).decode()}' if form and len(data) <= MAX_PICTURE_BYTES else None
