"""The lists of a user on Bilibili: uploads, collections and series.

yt-dlp lists only links, and drops the site's count. To archive only new uploads, the node would have to open the page of every old
video, and a list that the site has cut would look complete.
"""
import heapq
import itertools
import math
import time
from collections.abc import Callable, Iterator
from typing import Any

from yt_dlp.extractor import bilibili  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, int_or_none, parse_duration, traverse_obj  # type: ignore[import-untyped]

from ._bilibili_api import call, without_challenge

Info = dict[str, Any]

COLLECTIONS = 'bilibili-collections'
# The time for which the episodes of a hidden collection are reused while its entry stays the same. An episode can replace another.
COMPLETE_REUSE_S = 86_400
# The same if the site has listed fewer episodes than it counts.
INCOMPLETE_REUSE_S = 3_600


def _details(row: Info) -> Info:
    return dict(traverse_obj(row, {
        'title': ('title', {str}),
        'timestamp': (('created', 'pubdate'), {int_or_none}, any),
        'duration': ((('length', {parse_duration}), ('duration', {int_or_none})), any),
    }))


def _time(entry: Info) -> float:
    """An entry without a date may be new."""
    return entry.get('timestamp') or math.inf


class HorahoraSpaceIE(bilibili.BilibiliSpaceVideoIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    """A creator can hide a collection behind one entry of the uploads, and adds new episodes to its end. They take their places by
    date here, so that the list still starts with the newest video."""
    _count: int | None = None

    def _real_extract(self, url: str) -> Any:
        # The entry of a collection may keep its old place when it gets an episode.
        return {**super()._real_extract(url), 'playlist_count': self._count, '__hides_new': True}

    def _extract_playlist(self, fetch_page: Callable[..., Any], get_metadata: Callable[..., Any], get_entries: Callable[..., Any]) -> Any:
        first = without_challenge(fetch_page(0))
        metadata, self._count = get_metadata(first), traverse_obj(first, ('page', 'count', {int_or_none}))
        later = (without_challenge(fetch_page(index)) for index in range(1, metadata['page_count']))
        return metadata, self._uploads(itertools.chain([first], later), get_entries)

    def _uploads(self, pages: Iterator[Info], get_entries: Callable[..., Any]) -> Iterator[Info]:
        episodes: list[Info] = []
        for page in pages:
            rows, entries = traverse_obj(page, ('list', 'vlist', ..., {dict})), []
            for row, entry in zip(rows, get_entries(page)):
                found = self._episodes(row) if entry['ie_key'] == 'BilibiliCollectionList' else None
                if found is None:
                    entries.append({**entry, **_details(row)})
                else:
                    episodes = sorted([*episodes, *found], key=_time, reverse=True)
            oldest = min((_time(_details(row)) for row in rows), default=math.inf)
            due = sum(_time(episode) >= oldest for episode in episodes)
            yield from heapq.merge(entries, episodes[:due], key=_time, reverse=True)
            del episodes[:due]
        yield from episodes

    def _episodes(self, row: Info) -> list[Info] | None:
        """None if the collection cannot be read. The driver then opens it as an inner list, and names its failure."""
        meta, key = row['meta'], str(int(row['meta']['id']))
        version = [row.get('bvid'), row.get('created'), meta.get('ep_count'), meta.get('ptime')]
        saved = self.cache.load(COLLECTIONS, key) or {}
        if not meta.get('ep_count') or saved.get('version') != version or not saved['from'] <= time.time() < saved['until']:
            try:
                total, episodes = self._read_collection(row['mid'], key)
            except ExtractorError as error:
                if self._downloader.gaps.describe(error)['kind'] == 'rate_limited':
                    raise
                return None
            until = time.time() + (COMPLETE_REUSE_S if len(episodes) >= total else INCOMPLETE_REUSE_S)
            saved = {'version': version, 'from': time.time(), 'until': until, 'total': total, 'episodes': episodes}
            self.cache.store(COLLECTIONS, key, saved)
        self._downloader.note_inner_list(saved['total'] - 1)
        return list(saved['episodes'])

    def _read_collection(self, user: int, collection: str) -> tuple[int, list[Info]]:
        """The site's count, and the episodes."""
        episodes: list[Info] = []
        number, pages, total = 0, 1, 0
        while (number := number + 1) <= pages:
            self._downloader.note_inner_list(0)
            page = call(self, '/x/polymer/web-space/seasons_archives_list', mid=user, season_id=collection, page_num=number, page_size=30)
            if number == 1:
                total, size = (traverse_obj(page, ('page', name, {int_or_none})) for name in ('total', 'page_size'))
                if total is None or not size:
                    raise ExtractorError('The site gives no number of episodes.')
                pages = math.ceil(total / size)
            rows = traverse_obj(page, ('archives', lambda _, row: row['bvid']))
            if not rows:
                break
            episodes += [self.url_result(f'https://www.bilibili.com/video/{row["bvid"]}', 'BiliBili', row['bvid'], **_details(row)) for row in rows]
        return total, episodes


def _counted(extract: Callable[..., Any], fetch_page: Callable[..., Any], get_metadata: Callable[..., Any], get_entries: Callable[..., Any]) -> Any:
    """Reads a collection or a series with its count and the details of its videos."""
    def with_details(page: Info) -> Iterator[Info]:
        rows = {row.get('bvid'): row for row in traverse_obj(page, ('archives', ..., {dict}))}
        return ({**entry, **_details(rows.get(entry.get('id'), {}))} for entry in get_entries(page))

    return extract(
        lambda index: without_challenge(fetch_page(index)),
        lambda page: {**get_metadata(page), 'playlist_count': traverse_obj(page, ('page', 'total', {int_or_none}))}, with_details)


class HorahoraCollectionIE(bilibili.BilibiliCollectionListIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _extract_playlist(self, *steps: Callable[..., Any]) -> Any:
        return _counted(super()._extract_playlist, *steps)


class HorahoraSeriesIE(bilibili.BilibiliSeriesListIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _extract_playlist(self, *steps: Callable[..., Any]) -> Any:
        return _counted(super()._extract_playlist, *steps)
