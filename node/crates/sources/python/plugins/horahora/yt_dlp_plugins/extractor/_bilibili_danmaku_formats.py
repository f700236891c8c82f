"""Reads and writes the formats of Bilibili's danmaku. Source: bilibili-API-collect, "danmaku".

    DmSegMobileReply { repeated DanmakuElem elems = 1 }
    DanmakuElem { id = 1, progress = 2, mode = 3, fontsize = 4, color = 5, midHash = 6, content = 7, ctime = 8, weight = 9,
                  action = 10, pool = 11, idStr = 12, attr = 13 }
    DmWebViewReply { repeated string specialDms = 6, repeated CommandDm commandDms = 9 }
    CommandDm { id = 1, mid = 3, command = 4, content = 5, progress = 6, extra = 9, idStr = 10 }
    <d p="seconds,mode,size,colour,sent,pool,user,id,weight">text</d>
"""
import html
import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple
from xml.sax.saxutils import escape

VARINT, EIGHT_BYTES, BYTES, FOUR_BYTES = 0, 1, 2, 5
# Characters that XML does not allow, even when escaped.
NOT_XML = re.compile('[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]')
# The site's files contain such characters, so an XML parser would refuse them.
XML_COMMENT = re.compile(r'<d\s[^>]*?\bp="([^"]*)"[^>]*?(?:/>|>([^<]*)</d>)')
# Fields of a poll or a rating that may describe the account which requested it.
PERSONAL = ('my_', 'mid_', 'user_')
INTERACTIVE_POOL = 3


class Comment(NamedTuple):
    # Unix time of posting, or 0.
    sent: int
    p: str
    text: str

    @property
    def key(self) -> str:
        """The ID. The other fields can differ between the site's sources."""
        ident = ''.join(self.p.split(',')[7:8])
        return ident if ident.strip('0') else f'{self.p},{self.text}'


class Message:
    """A protobuf message. Of a repeated field, it has the last value."""

    def __init__(self, data: bytes) -> None:
        self.fields = dict(_fields(data))

    def number(self, field: int) -> int:
        value = self.fields.get(field, 0)
        if not isinstance(value, int):
            raise TypeError(f'field {field} is not a number')
        return value - (1 << 64) if value >> 63 else value

    def text(self, field: int) -> str:
        return _bytes(field, self.fields.get(field, b'')).decode('utf-8', 'replace')


def read_segment(segment: bytes) -> Iterator[Comment]:
    for element in map(Message, _repeated(segment, 1)):
        progress, mode, size, colour, sent, weight, pool = map(element.number, (2, 3, 4, 5, 8, 9, 11))
        ident = element.text(12) or element.number(1)
        yield Comment(sent, f'{progress / 1000:.5f},{mode},{size},{colour},{sent},{pool},{element.text(6)},{ident},{weight}', element.text(7))


def read_xml(xml: str) -> Iterator[Comment]:
    for p, text in XML_COMMENT.findall(xml):
        sent = ''.join(p.split(',')[4:5])
        yield Comment(int(sent) if re.fullmatch('[0-9]{1,10}', sent) else 0, html.unescape(p), html.unescape(text))


def script_urls(view: bytes) -> list[str]:
    """The addresses of the segments with BAS and other scripts."""
    return [url.decode() for url in _repeated(view, 6)]


def read_commands(view: bytes) -> list[dict[str, Any]]:
    """The creator's interactive danmaku, such as notes, links and polls. The rest of the response has the account's settings."""
    return [{'id': command.text(10) or str(command.number(1)), 'mid': command.number(3), 'command': command.text(4),
             'content': command.text(5), 'progress': command.number(6), 'extra': _public(command.text(9))}
            for command in map(Message, _repeated(view, 9))]


def comment_of(command: dict[str, Any]) -> Comment:
    """The text of an interactive danmaku as an ordinary one."""
    return Comment(0, f'{command["progress"] / 1000:.5f},1,25,16777215,0,{INTERACTIVE_POOL},,{command["id"]},10', command['content'])


def write_xml(cid: int, comments: Iterable[Comment]) -> str:
    lines = ['<?xml version="1.0" encoding="UTF-8"?>', f'<i><chatserver>chat.bilibili.com</chatserver><chatid>{cid}</chatid>']
    for _, p, text in comments:
        p, text = NOT_XML.sub('', p), NOT_XML.sub('', text)
        p, text = escape(p, {'"': '&quot;'}), escape(text, {'\r': '&#13;'})
        lines.append(f'<d p="{p}">{text}</d>')
    return '\n'.join([*lines, '</i>', ''])


def _public(extra: str) -> Any:
    try:
        return json.loads(extra, object_hook=lambda fields: {key: value for key, value in fields.items() if not key.startswith(PERSONAL)})
    except ValueError:
        return None


def _repeated(data: bytes, field: int) -> Iterator[bytes]:
    return (_bytes(field, value) for number, value in _fields(data) if number == field)


def _bytes(field: int, value: int | bytes) -> bytes:
    if not isinstance(value, bytes):
        raise TypeError(f'field {field} is a number')
    return value


def _varint(data: bytes, at: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 70, 7):
        if at >= len(data):
            break
        value |= (data[at] & 0x7f) << shift
        at += 1
        if data[at - 1] < 0x80:
            return value & (1 << 64) - 1, at
    raise ValueError('incomplete number')


def _fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """The fields of a message as (number, value). A value is an int or bytes."""
    at = 0
    value: int | bytes
    while at < len(data):
        key, at = _varint(data, at)
        kind = key & 7
        if kind == VARINT:
            value, at = _varint(data, at)
        else:
            if kind == BYTES:
                length, at = _varint(data, at)
            elif kind in (EIGHT_BYTES, FOUR_BYTES):
                length = 8 if kind == EIGHT_BYTES else 4
            else:
                raise ValueError(f'unknown field type {kind}')
            if length > len(data) - at:
                raise ValueError('incomplete field')
            value, at = data[at:at + length], at + length
        yield key >> 3, value
