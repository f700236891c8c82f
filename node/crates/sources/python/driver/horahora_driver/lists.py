"""Lists the videos behind a link."""
import collections
import itertools
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]

from .events import say
from .failures import fail, failed_request, kind_of, rule_of
from .links import ident_of, listed, target_of
from .originals import has_audio, has_video
from .values import FIELDS, Info, number, text, texts

if TYPE_CHECKING:
    from .client import Paced


def names_of(ydl: 'Paced', info: Info) -> list[list[str]]:
    """The video's name in yt-dlp's download archive, followed by earlier names."""
    names = [ydl._make_archive_id(info), *texts(info.get('_old_archive_ids') or ())]
    return [name.split(' ', 1) for name in names if name and ' ' in name]


ABOUT = {'title', 'duration', 'timestamp', 'release_timestamp', 'upload_date', 'release_date', 'uploader', 'channel', 'creator',
         'artist', 'uploader_id', 'channel_id', 'uploader_url', 'channel_url', 'tags', 'availability'}


def about(info: Info) -> Info:
    """The details of a video in a list, with the field names of info.json."""
    return {key: kind(info[key]) for kind, keys in FIELDS.items() for key in ABOUT.intersection(keys) if info.get(key) is not None}


def read_by(ydl: 'Paced', entry: Info) -> tuple[str | None, InfoExtractor]:
    """The key and extractor for an entry of a list."""
    key = entry.get('ie_key')
    ies = [(key, ydl.get_info_extractor(key))] if key else ydl._ies.items()
    return next(((key, ie) for key, ie in ies if ie.suitable(entry['url'])), (None, None))


def name_by_url(ydl: 'Paced', info: Info) -> Info:
    """Adds a missing ID, which the URL can contain."""
    if not info.get('id') and info.get('_type') in LINKS:
        key, ie = read_by(ydl, info)
        if key and key != 'Generic':
            return {**info, 'id': ident_of(key, ie, info['url']), 'ie_key': key}
    return info


# YouTube's playlists keep an entry with one of these titles for a video that is no longer available.
PLACEHOLDERS: tuple[str, ...] = ('[Deleted video]', '[Private video]')


def episodes_of(feed: Info) -> list[Info]:
    """The entries of an RSS feed, with the name of the show and a key that stays the same when the URL of an episode changes."""
    def key_of(entry: Info) -> str | None:
        guid = utils.unsmuggle_url(entry['url'], {})[1].get('force_videoid')
        dated = entry.get('title') and entry.get('timestamp') and f'{entry["title"]} {entry["timestamp"]}'
        return (text(guid or dated) or '').strip() or None

    keys = [key_of(entry) for entry in feed['entries']]
    # Some feeds give all episodes the same GUID.
    uses = collections.Counter(keys)
    return [
        {'uploader': feed.get('title'), **entry,
         '__episode': {'key': key if uses[key] == 1 else None, 'description': utils.clean_html(text(entry.get('description')))}}
        for key, entry in zip(keys, feed['entries'])]


def is_feed(info: Info) -> bool:
    """Whether yt-dlp has read an RSS feed. Only its reader for feeds gives every entry of a page the field `episode`."""
    entries = info.get('entries')
    return (info.get('extractor_key') == 'Generic' and isinstance(entries, list)
            and all(isinstance(entry, dict) and 'episode' in entry and entry.get('url') for entry in entries))


def tell_item(ydl: 'Paced', info: object, source: str | None = None) -> bool:
    """Reports a video, or the reason why it cannot be archived. Errors in one entry do not affect the others. `source` is a URL that
    leads only to this video. Returns whether it is a video."""
    if not isinstance(info, dict):
        return leave_out(text(info), 'the site gives no details about it')
    title = None
    try:
        title = text(info.get('title')) or text(info.get('id'))
        link = address(info) or source
        if not link and (link := file_of(info)):
            # The node identifies files by their URLs.
            info = {**info, 'extractor_key': 'Generic'}
        if not link:
            why = 'it has no URL' if info.get('id') else 'it has neither an ID nor a URL'
            return leave_out(title, why)
        # The entries of a feed are files on any site, so the node identifies them by their URLs.
        known = name_by_url(ydl, {**info, 'url': text(info.get('url')) or link})
        (site, ident), *names = names_of(ydl, known) or [['generic', 'x']]
        say(t='item', site=site, id=ident, url=utils.unsmuggle_url(link)[0], names=names, about=about(info),
            placeholder=site == 'youtube' and title in PLACEHOLDERS, episode=info.get('__episode'))
        return True
    except Exception as error:  # noqa: BLE001 - the other entries may be fine
        return leave_out(title, f'its details could not be read: {type(error).__name__}, {error}')


def file_of(entry: Info) -> str | None:
    """The URL of a video's file. Videos on a page with several have no other URL."""
    formats = [one for one in entry.get('formats') or () if isinstance(one, dict)]
    formats = [one for one in formats if one.get('manifest_url') or (has_video(one) and has_audio(one))] or formats
    return text(formats[-1].get('manifest_url') or formats[-1].get('url')) if formats else None


def leave_out(title: str | None, why: str) -> bool:
    say(t='unusable', title=(title or '')[:300], reason=why[:300])
    return False


# Entries of these types contain only a link.
LINKS = ('url', 'url_transparent')


def follow(ydl: 'Paced', url: str) -> tuple[Any, str]:
    info = ydl.extract_info(url, download=False, process=False)
    for _ in range(5):
        if not info or info.get('_type') not in LINKS:
            break
        url = target_of(info)
        info = ydl.extract_info(url, ie_key=info.get('ie_key'), download=False, process=False)
    return info, url


# Maximum nesting depth. A channel has tabs, a tab can have lists, and on some sites a list has lists.
DEEPEST = 4
# Maximum number of lists inside a list. No channel has more.
MOST_LISTS = 1_000
# An inner list with one of these errors is skipped, so that the other videos are still found.
LEFT_OUT = ('gone', 'legal', 'geo', 'login', 'forbidden', 'refused', 'unsupported', 'extractor_broken')


def address(entry: Info) -> str | None:
    links = [text(link) for link in (entry.get('webpage_url'), entry.get('url')) if link and isinstance(link, str)]
    return next((link for link in links if link and '://' in link), links[0] if links else None)


def is_playlist(entry: Info) -> bool:
    """Whether an extractor's result is several videos. The parts of a `multi_video` are a single video if it has a URL."""
    return entry.get('_type') == 'playlist' or (entry.get('_type') == 'multi_video' and not address(entry))


def is_list(ydl: 'Paced', entry: Info) -> bool:
    """Whether an entry of a list is itself a list."""
    if is_playlist(entry):
        return True
    if entry.get('_type') not in LINKS or not entry.get('url'):
        return False
    key, ie = read_by(ydl, entry)
    return key is not None and listed(key, ie, entry['url'])


def inner(ydl: 'Paced', entry: Info) -> Iterator[Any]:
    """The entries of an inner list."""
    url = address(entry)
    if not is_playlist(entry):
        entry, url = follow(ydl, entry['url'])
    if entry and not is_playlist(entry):
        yield {**entry, 'webpage_url': address(entry) or url}
    elif entry:
        yield from entry.get('entries') or ()


def videos(ydl: 'Paced', entries: Iterable[Any]) -> Iterator[Any]:
    """The videos of a list and its inner lists. The lists take turns, so that new videos of each one come early."""
    lists: collections.deque[tuple[Iterator[Any], int, str | None]] = collections.deque([(iter(entries), 0, None)])
    links: set[str] = set()
    begun: set[Iterator[Any]] = set()
    failures: list[tuple[str | None, Exception]] = []
    interruption: Exception | None = None
    opened = 0
    found = False
    while lists:
        entries, depth, name = lists.popleft()
        try:
            entry = next_entry(ydl, entries, entries in begun)
        except StopIteration:
            continue
        except Exception as failed:
            kind = kind_of(failed)
            if kind == 'rate_limited':
                raise
            # The other lists are read first, so that a page that keeps failing does not hide their videos.
            if depth and kind in LEFT_OUT:
                failures.append((name, failed))
            else:
                interruption = interruption or failed
            continue
        begun.add(entries)
        lists.append((entries, depth, name))
        if not entry:
            continue
        try:
            link = text(entry.get('url')) if entry.get('_type') in LINKS else None
            opens = is_list(ydl, entry)
        except Exception:  # noqa: BLE001 - tell_item reports the error
            link, opens = None, False
        if link in links:
            say(t='repeated')
            continue
        if link:
            links.add(link)
        if not opens:
            found = True
            yield entry
        elif depth < DEEPEST and opened < MOST_LISTS:
            opened += 1
            say(t='list')
            lists.append((inner(ydl, entry), depth + 1, text(entry.get('title')) or link))
        else:
            leave_out(text(entry.get('title')) or link, 'the source has too many lists')
    if interruption:
        raise interruption
    if failures and not found:
        raise failures[-1][1]
    for name, error in failures:
        leave_out(name, f'the list could not be read: {getattr(error, "orig_msg", None) or error}')


def next_entry(ydl: 'Paced', entries: Iterator[Any], has_begun: bool) -> Any:
    """The next entry of a list. Raises a temporary error if the list breaks off instead of ending."""
    warned = len(ydl.warnings)
    try:
        return next(entries)
    except StopIteration:
        # Some extractors only warn about a page that fails, and end the list.
        if request := failed_request(ydl.warnings[warned:]):
            raise ConnectionError(request[1]) from None
        raise
    except Exception as error:
        if has_begun and rule_of(error).name == 'missing page':
            raise ConnectionError('A later page of the list is missing.') from None
        raise


def after(ydl: 'Paced', entries: Any, skip: int) -> tuple[Iterable[Any], int]:
    """Skips the first entries, and returns the rest and the number of skipped ones. Skips nothing if that would not save requests, or if
    the entries are lists: `skip` counts videos."""
    if isinstance(entries, utils.OnDemandPagedList):
        if skip and any(entry and is_list(ydl, entry) for entry in entries.getslice(0, 1)):
            skip = 0
        return entries._getslice(skip, None), skip
    if skip and hasattr(entries, 'skip'):
        return entries, entries.skip(skip)
    return entries, 0


def list_source(ydl: 'Paced', url: str) -> None:
    info, url = follow(ydl, url)
    if not info:
        return fail('unsupported', 'There is nothing to archive at this URL.')
    if info.get('_type') != 'playlist':
        if ydl.params.get('ignore_no_formats_error'):
            require_own_title(ydl)
        if not tell_item(ydl, info, url):
            fail('unsupported', 'There is no video at this URL.')
        return None
    entries, skipped = after(ydl, episodes_of(info) if is_feed(info) else info.get('entries') or (), ydl.order.skip)
    count = number(info.get('playlist_count'))
    say(t='source', title=text(info.get('title')) or text(info.get('id')), count=count and int(count), skipped=skipped,
        hides_new=bool(info.get('__hides_new')), channel=text(info.get('channel_id')),
        about={key: text(info.get(key)) for key in ('extractor_key', 'availability')})
    told, alone = skipped, None
    for at, entry in enumerate(itertools.islice(videos(ydl, entries), ydl.order.max_items)):
        # Videos embedded in a page have no URL of their own. A single one is archived with the URL of the page.
        if not at and not skipped and isinstance(entry, dict) and not address(entry):
            alone = {**entry, 'extractor_key': info.get('extractor_key')}
            continue
        if alone:
            tell_item(ydl, alone)
            alone = None
        told += tell_item(ydl, entry)
    if alone:
        told += tell_item(ydl, alone, url)
    if any('results are available in this order' in str(warning) for warning in ydl.warnings):
        leave_out('the rest of the list', 'the site does not show it')
    if not told and count != 0:
        fail('unsupported', 'The list at this URL has no videos that can be archived.')
    return None


def require_own_title(ydl: 'Paced') -> None:
    """Raises the site's refusal if it withholds the details of a video. yt-dlp then only warns, and takes a translated title."""
    if request := failed_request(ydl.warnings):
        raise ConnectionError(request[1])
    for warning in ydl.warnings:
        refusal = utils.ExtractorError(str(warning), expected=True)
        if kind_of(refusal) == 'rate_limited':
            raise refusal
