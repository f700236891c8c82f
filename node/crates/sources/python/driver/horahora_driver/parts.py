"""Joins videos that a site splits into parts, such as the acts of an opera."""
import functools
import re
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from .values import Info, seconds

if TYPE_CHECKING:
    from .client import Paced

TIME = re.compile(r'(?:(\d+):)?(\d\d):(\d\d)([.,])(\d{3})')
HEAD = re.compile(r'\A\s*WEBVTT.*?(?:\n\s*\n|\Z)', re.DOTALL)


def parts_of(info: Info) -> list[Info]:
    """The parts of a video in order. Most videos have only one."""
    if info.get('_type') != 'multi_video':
        return [info]
    parts = [part for part in info.get('entries') or () if part]
    for part in parts[:1]:
        part['thumbnails'] = part.get('thumbnails') or info.get('thumbnails')
    return parts


def files_of(info: Info) -> list[Info]:
    return info.get('requested_formats') or [info]


def whole_of(ydl: 'Paced', info: Info, parts: list[Info]) -> Info:
    """The fields of info.json that describe all parts together."""
    if info.get('_type') != 'multi_video':
        return {}
    lengths = [seconds(part.get('duration')) for part in parts]
    whole = {'duration': sum(filter(None, lengths)) if all(lengths) else None, **ydl.sanitize_info(info, remove_private_keys=True)}
    return {key: value for key, value in whole.items() if value is not None and key != '_type'}


def join_texts(parts: list[Info], texts_of: Callable[[Info], Iterable[tuple[str, str, str]]]) -> list[list[str]]:
    """Joins the subtitles of all parts."""
    tracks: dict[tuple[str, str], list[tuple[str, float]]] = {}
    begins: float | None = 0
    for count, part in enumerate(parts):
        for lang, form, path in texts_of(part):
            # Other formats, and subtitles with an unknown start time, stay separate.
            joins = count and form in ('vtt', 'srt') and begins is not None
            name = lang if joins or not count else f'{lang}-part{count + 1}'
            tracks.setdefault((name, form), []).append((path, begins or 0))
        length = seconds(part.get('duration'))
        begins = None if begins is None or length is None else begins + length
    return [[lang, form, join_files(files, form)] for (lang, form), files in tracks.items()]


def join_files(files: list[tuple[str, float]], form: str) -> str:
    if len(files) == 1 and not files[0][1]:
        return files[0][0]
    cues = [] if form == 'srt' else ['WEBVTT', '']
    for path, begins in files:
        with open(path, encoding='utf-8', errors='replace') as file:
            lines = HEAD.sub('', file.read()).splitlines()
        cues += [TIME.sub(functools.partial(later, by=begins), line) if '-->' in line else line for line in lines] + ['']
    joined = f'{files[0][0]}.joined.{form}'
    with open(joined, 'w', encoding='utf-8') as file:
        file.write('\n'.join(cues))
    return joined


def later(time: re.Match[str], by: float) -> str:
    """Moves a time in a subtitle by this number of seconds."""
    hours, minutes, whole, point, thousandths = time.groups()
    at = round(((int(hours or 0) * 60 + int(minutes)) * 60 + int(whole) + by) * 1000) + int(thousandths)
    return f'{at // 3_600_000:02}:{at // 60_000 % 60:02}:{at // 1000 % 60:02}{point}{at % 1000:03}'
