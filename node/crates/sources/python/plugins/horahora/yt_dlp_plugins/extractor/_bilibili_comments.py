"""Downloads the comments of a Bilibili video. yt-dlp takes a failed page for the end, and reads only three replies per comment."""
import itertools
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor.common import InfoExtractor  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, traverse_obj  # type: ignore[import-untyped]

from ._bilibili_api import ApiError, call, has_account

# Codes for a video whose comments are turned off, and for a page beyond the depth that the site allows.
CLOSED = (12002, 12061)
TOO_DEEP = -400
PAGE_SIZE = 20
MAX_REPLY_REQUESTS = 100
BY_TIME, BY_POPULARITY = 0, 2


class Comments:
    def __init__(self, ie: InfoExtractor, aid: int, announced: int) -> None:
        self.ie, self.aid, self.announced, self.gaps = ie, aid, announced, ie._downloader.gaps
        self.seen: set[object] = set()
        # The number of replies by comment, where the list shows only some of them.
        self.threads: dict[int, int] = {}
        self.has_reached_archived = False

    def read(self) -> Iterator[dict[str, Any]]:
        """All comments that the site gives, back to the archived ones. Records a gap if there are more."""
        try:
            yield from self._top_level()
            yield from self._replies()
            if self.has_reached_archived:
                return
            # Guests get only the start of a long list. An account has seen all comments that still exist.
            if 'comments' not in self.gaps.parts and self.gaps.is_short(len(self.seen), self.announced) and not has_account(self.ie):
                self._add_gap('login')
        except ExtractorError as error:
            code = error.code if isinstance(error, ApiError) else None
            if code == TOO_DEEP and self.seen:
                self._add_gap('too_large')
            elif code not in CLOSED:
                self.gaps.add_failure('comments', error)

    def _add_gap(self, kind: str) -> None:
        self.gaps.add_count('comments', kind, len(self.seen), self.announced)

    def _new(self, rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
        found = {comment['id']: comment for row in rows for comment in self.ie._get_all_children(row) if comment['id'] not in self.seen}
        self.seen.update(found)
        return list(found.values())

    def _is_archived(self, row: dict[str, Any]) -> bool:
        return bool(0 < (row.get('ctime') or 0) < self.gaps.comments_until)

    def _top_level(self) -> Iterator[dict[str, Any]]:
        order = BY_TIME if self.gaps.comments_until else BY_POPULARITY
        for page in itertools.count(1):
            data = call(self.ie, '/x/v2/reply', pn=page, oid=self.aid, type=1, sort=order)
            if page == 1:
                self.announced = max(traverse_obj(data, ('page', ('count', 'acount'), {int})), default=0) or self.announced
            # A pinned comment is not among the others.
            rows = traverse_obj(data, ((('upper', 'top'), ('top_replies', ...), ('replies', ...)), {dict}))
            self.threads.update({row['rpid']: row['rcount'] for row in rows
                                 if (row.get('rcount') or 0) > len(row.get('replies') or ()) and not self._is_archived(row)})
            if not (new := self._new(rows)):
                return
            yield from new
            if data.get('replies') and self._is_archived(rows[-1]):
                self.has_reached_archived = True
                return

    def _replies(self) -> Iterator[dict[str, Any]]:
        requests = 0
        for root, count in self.threads.items():
            for page in itertools.count(1):
                if (requests := requests + 1) > MAX_REPLY_REQUESTS:
                    self._add_gap('too_large')
                    return
                data = call(self.ie, '/x/v2/reply/reply', oid=self.aid, type=1, root=root, pn=page, ps=PAGE_SIZE)
                rows = traverse_obj(data, ('replies', ..., {dict}))
                yield from self._new(rows)
                count -= len(rows)
                if not rows or count <= 0:
                    break
