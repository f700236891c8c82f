"""Adds dates and titles to the list of a user's videos on Niconico.

yt-dlp lists only links. To archive only new uploads, the node would have to open the page of every old video.
"""
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.niconico import NiconicoUserIE  # type: ignore[import-untyped]
from yt_dlp.utils import int_or_none, parse_iso8601, traverse_obj  # type: ignore[import-untyped]


class HorahoraUserIE(NiconicoUserIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    def _download_json(self, *args: Any, **options: Any) -> Any:
        answer = super()._download_json(*args, **options)
        self._page = traverse_obj(answer, ('data', 'items', ..., 'essential', {dict}))
        return answer

    def _entries(self, list_id: str) -> Iterator[dict[str, Any]]:
        for entry in super()._entries(list_id):
            row: dict[str, Any] = next((row for row in self._page if entry['url'].endswith(f'/{row.get("id")}')), {})
            yield {**entry, **traverse_obj(row, {
                'title': ('title', {str}),
                'timestamp': ('registeredAt', {parse_iso8601}),
                'duration': ('duration', {int_or_none}),
            })}
