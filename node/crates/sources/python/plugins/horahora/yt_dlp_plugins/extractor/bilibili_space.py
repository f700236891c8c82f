"""Adds dates, titles and lengths to the list of a user's videos on Bilibili.

yt-dlp lists only links. To archive only new uploads, the node would have to open the page of every old video.
"""
from collections.abc import Callable, Iterator
from typing import Any

from yt_dlp.extractor.bilibili import BilibiliSpaceVideoIE  # type: ignore[import-untyped]
from yt_dlp.utils import int_or_none, parse_duration, traverse_obj  # type: ignore[import-untyped]


class HorahoraSpaceIE(BilibiliSpaceVideoIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _extract_playlist(self, fetch_page: Callable[..., Any], get_metadata: Callable[..., Any], get_entries: Callable[..., Any]) -> Any:
        def with_details(page: dict[str, Any]) -> Iterator[dict[str, Any]]:
            rows = {row.get('bvid'): row for row in traverse_obj(page, ('list', 'vlist', ..., {dict}))}
            for entry in get_entries(page):
                yield {**entry, **traverse_obj(rows.get(entry.get('id'), {}), {
                    'title': ('title', {str}),
                    'timestamp': ('created', {int_or_none}),
                    'duration': ('length', {parse_duration}),
                })}

        return super()._extract_playlist(fetch_page, get_metadata, with_details)
