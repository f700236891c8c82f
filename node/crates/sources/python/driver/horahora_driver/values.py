"""Converts values from sites and extractors into forms that all programs can read.

There is one function per type of field. Each accepts any value, and returns None if the value does not have this type.
"""
import datetime
import math
import re
from collections.abc import Callable
from typing import Any

from yt_dlp import utils  # type: ignore[import-untyped]

# A result of an extractor, or a part of one, such as a format.
Info = dict[str, Any]

SURROGATE = re.compile('[\ud800-\udfff]')
YEAR_S = 366 * 86_400
DAY_S = 86_400
EPOCH = datetime.date(1970, 1, 1)
# Larger numbers cannot be seconds since 1970, so they are milliseconds or smaller units.
MOST_S = 10 ** 11


def text(value: object) -> str | None:
    """A text. Numbers and lists of texts are converted. Surrogate pairs are joined, and unpaired surrogates become U+FFFD."""
    if isinstance(value, (list, tuple)):
        return ', '.join(texts(value)) or None
    if isinstance(value, bytes):
        value = value.decode('utf-8', 'replace')
    if not isinstance(value, str):
        # IDs can be larger than the integers of other languages.
        whole = isinstance(value, int) and not isinstance(value, bool) and value.bit_length() < 1_000
        value = value if whole else number(value)
        return None if value is None else str(value)
    if SURROGATE.search(value):
        return value.encode('utf-16-le', 'surrogatepass').decode('utf-16-le', 'replace')
    return value


def texts(value: object) -> list[str]:
    """A list of texts, such as tags."""
    found = value if isinstance(value, (list, tuple)) else [value]
    return [word for word in map(text, found) if word]


def number(value: object) -> float | None:
    """A finite number. Texts that contain a number are converted."""
    if isinstance(value, bool) or not isinstance(value, (int, float, str)):
        return None
    try:
        found = float(value)
    except (ValueError, OverflowError):
        return None
    if not math.isfinite(found):
        return None
    # JSON has no limit for integers, but many parsers do.
    return value if isinstance(value, int) and abs(found) < 2 ** 63 else found


def seconds(value: object) -> float | None:
    """A duration in seconds, from a number or a text such as `3:25`, `1:02:03.5` or `PT3M25S`."""
    found = number(value)
    if found is None and isinstance(value, str):
        found = utils.parse_duration(value)
    return found if found is not None and 0 < found < YEAR_S else None


def moment(value: Any) -> float | None:
    """Seconds since 1970, from a time or date in any common format. None for 1 January 1970, which means an unknown time."""
    found = number(value)
    written = isinstance(value, str)
    whole = value.strip() if written else f'{found:.0f}' if found is not None else ''
    if re.fullmatch(r'(?:19|20)\d{6}', whole):
        found = day(whole)
    elif found is None and written:
        found = day(whole) or utils.unified_timestamp(whole)
    while found is not None and MOST_S <= found < MOST_S * 10 ** 9:
        found /= 1000
    return found if found is not None and DAY_S <= found < MOST_S else None


def day(value: str) -> float | None:
    """Seconds since 1970 for a date such as `20190310` or `2019-03-10`. None for a date that does not exist."""
    parts = re.fullmatch(r'(\d{4})(?:(\d\d)(\d\d)|([-/.])(\d\d?)\4(\d\d?))', value.strip())
    if not parts:
        return None
    try:
        found = datetime.date(int(parts[1]), int(parts[2] or parts[5]), int(parts[3] or parts[6]))
    except ValueError:
        return None
    return (found - EPOCH).days * DAY_S


def date(value: object) -> str | None:
    """A date in yt-dlp's format, `20190310`. It can be before 1970, for example for old films."""
    found = day(text(value) or '')
    if found is None:
        found = moment(value)
    return None if found is None else (EPOCH + datetime.timedelta(seconds=found)).isoformat().replace('-', '')


def plain(value: object) -> Any:
    """A copy that is valid JSON for all programs: without `NaN`, unpaired surrogates and Python objects."""
    if isinstance(value, dict):
        return {text(key) or '': plain(inner) for key, inner in value.items()}
    if isinstance(value, (list, tuple)):
        return [plain(inner) for inner in value]
    if value is None or isinstance(value, bool):
        return value
    return text(value) if isinstance(value, (str, bytes)) else number(value)


FIELDS: dict[Callable[[Any], object], tuple[str, ...]] = {
    text: ('id', 'title', 'description', 'uploader', 'uploader_id', 'uploader_url', 'channel', 'channel_id', 'channel_url', 'creator',
           'artist', 'album_artist', 'composer', 'genre', 'availability'),
    texts: ('tags', 'categories', 'creators', 'artists', 'genres'),
    seconds: ('duration',),
    moment: ('timestamp', 'release_timestamp', 'modified_timestamp'),
    date: ('upload_date', 'release_date', 'modified_date'),
}


def mend(info: Info) -> None:
    """Fixes values in the result of an extractor that yt-dlp cannot process or write."""
    mend_texts(info, set())
    for kind, keys in FIELDS.items():
        for key in keys:
            if info.get(key) is not None:
                info[key] = kind(info[key])
    for key in ('chapters', 'thumbnails'):
        if isinstance(info.get(key), list):
            info[key] = [part for part in info[key] if isinstance(part, dict)]
        elif isinstance(info.get(key), (str, bytes, dict)) or not hasattr(info.get(key), '__iter__'):
            info[key] = None
    for picture in info.get('thumbnails') or ():
        picture.update({key: number(picture[key]) for key in ('width', 'height', 'preference') if key in picture})


def mend_texts(value: Any, seen: set[int]) -> None:
    """Replaces unpaired surrogates in all texts. Changes the data in place, because yt-dlp identifies its parts by object identity."""
    if id(value) in seen or not isinstance(value, (dict, list)):
        return
    seen.add(id(value))
    for key, inner in list(value.items() if isinstance(value, dict) else enumerate(value)):
        if isinstance(value, dict) and isinstance(key, str) and SURROGATE.search(key):
            del value[key]
            key = text(key)
            value[key] = inner
        if isinstance(inner, str):
            if SURROGATE.search(inner):
                value[key] = text(inner)
        else:
            mend_texts(inner, seen)
