"""The lists of a user on Niconico: uploads, mylists and series.

yt-dlp drops the site's count, so a list that the site has cut would look complete. It also lists only the links of uploads. To archive
only new ones, the node would have to open the page of every old video.
"""
import itertools
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor import niconico  # type: ignore[import-untyped]
from yt_dlp.utils import int_or_none, parse_iso8601, traverse_obj  # type: ignore[import-untyped]


class _EmptyPage(Exception):
    """The site also counts hidden videos, and yt-dlp would request further pages until it has as many."""


class HorahoraUserIE(niconico.NiconicoUserIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    _count: int | None = None

    def _download_json(self, *args: Any, **options: Any) -> Any:
        answer = super()._download_json(*args, **options)
        self._page = traverse_obj(answer, ('data', 'items', ..., 'essential', {dict}))
        self._count = traverse_obj(answer, ('data', 'totalCount', {int_or_none}))
        if traverse_obj(answer, ('data', 'items', {list})) == []:
            raise _EmptyPage
        return answer

    def _entries(self, list_id: str) -> Iterator[dict[str, Any]]:
        try:
            for entry in super()._entries(list_id):
                row: dict[str, Any] = next((row for row in self._page if entry['url'].endswith(f'/{row.get("id")}')), {})
                yield {**entry, **traverse_obj(row, {
                    'title': ('title', {str}),
                    'timestamp': ('registeredAt', {parse_iso8601}),
                    'duration': ('duration', {int_or_none}),
                })}
        except _EmptyPage:
            return

    def _real_extract(self, url: str) -> Any:
        info = super()._real_extract(url)
        entries = iter(info['entries'])
        first = list(itertools.islice(entries, 1))
        return {**info, 'entries': itertools.chain(first, entries), 'playlist_count': self._count}


class HorahoraMylistIE(niconico.NiconicoPlaylistIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    _count: int | None = None

    def _download_json(self, *args: Any, **options: Any) -> Any:
        answer = super()._download_json(*args, **options)
        self._count = traverse_obj(answer, ('data', 'mylist', 'totalItemCount', {int_or_none}))
        return answer

    def _real_extract(self, url: str) -> Any:
        return {**super()._real_extract(url), 'playlist_count': self._count}


class HorahoraNiconicoSeriesIE(niconico.NiconicoSeriesIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    _count: int | None = None

    def _download_json(self, *args: Any, **options: Any) -> Any:
        answer = super()._download_json(*args, **options)
        self._count = traverse_obj(answer, ('data', 'totalCount', {int_or_none}))
        return answer

    def _real_extract(self, url: str) -> Any:
        return {**super()._real_extract(url), 'playlist_count': self._count}
