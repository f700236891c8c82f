"""Adds the older danmaku of a Niconico video, and compares the result with what the site announces.

The comment server sends the newest comments of each thread. `additionals.when` selects those before a time. Guests get
INVALID_TOKEN for that, and so do expired logins. A thread's count includes deleted comments, and `no` numbers its comments from 1.
"""
import json
from typing import Any

from yt_dlp.extractor.niconico import NiconicoIE  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, parse_iso8601, traverse_obj  # type: ignore[import-untyped]

# Numbers of comments that the server sends at first, depending on the length of the video.
FIRST_PAGE_SIZES = (100, 250, 500, 1000)
PAGE_SIZE = 1000
# If the first comment has a number up to this one, the earlier ones are probably deleted.
DELETED_AT_START = 20
HEADERS = {**NiconicoIE._HEADERS, 'Accept-Language': 'ja'}
KINDS: dict[str | None, str] = {'TOO_MANY_REQUESTS': 'rate_limited', 'INVALID_TOKEN': 'login', 'EXPIRED_TOKEN': 'transient'}


class ThreadError(ExtractorError):  # type: ignore[misc]
    def __init__(self, code: str | None, status: int) -> None:
        super().__init__(f'The comment server returned {code or status}.', expected=True)
        self.kind = KINDS.get(code, 'forbidden' if status < 500 else 'transient')


def _time(comment: dict[str, Any]) -> int:
    return parse_iso8601(comment.get('postedAt')) or 0


def _number(comment: dict[str, Any]) -> int:
    return comment.get('no') or 0


def _oldest(comments: list[dict[str, Any]]) -> dict[str, Any]:
    """The start of the unbroken run of newest comments. The server adds older ones for quiet minutes, and popular ones."""
    run = [comment for comment in comments if comment.get('source') == 'trunk'] or comments
    return min(run, key=lambda comment: (_time(comment), _number(comment)))


def _looks_cut(comments: list[dict[str, Any]], count: int) -> bool:
    """Whether the first page leaves out comments that still exist."""
    first = _number(_oldest(comments))
    is_full = len(comments) in FIRST_PAGE_SIZES
    return first > DELETED_AT_START or (is_full and first > 1) or count > 2 * len(comments) >= 2 * FIRST_PAGE_SIZES[0]


class Threads:
    def __init__(self, ie: NiconicoIE, video_id: str, watch: dict[str, Any]) -> None:
        self.ie, self.video_id, self.gaps = ie, video_id, ie._downloader.gaps
        self.server = traverse_obj(watch, ('comment', 'nvComment', {dict})) or {}
        self.announced = traverse_obj(watch, ('video', 'count', 'comment', {int})) or 0
        self.threads: list[dict[str, Any]] = []
        # The kind of the gap if the server withholds comments.
        self.refusal = 'forbidden' if ie.is_logged_in else 'login'

    @property
    def received(self) -> int:
        return sum(len(thread['comments']) for thread in self.threads)

    def read(self) -> dict[str, Any] | None:
        """The server's first response, with the older comments added."""
        response = None
        try:
            if self.server.get('server') and self.server.get('threadKey'):
                response = self._request(self.server.get('params') or {}, {})
                self.threads = traverse_obj(response, ('data', 'threads', lambda _, thread: thread['comments']))
                self._complete(sum(traverse_obj(response, ('data', 'threads', ..., 'commentCount', {int}))))
        except ExtractorError as error:
            self.gaps.add_failure('danmaku', error)
        else:
            if not self.threads and self.gaps.is_short(0, self.announced):
                self.gaps.add_count('danmaku', self.refusal, 0, self.announced)
        return response

    def _complete(self, counted: int) -> None:
        uncounted, self.announced = max(0, self.announced - counted), max(self.announced, counted)
        for thread in sorted(self.threads, key=lambda thread: -len(thread['comments'])):
            count, uncounted = (thread.get('commentCount') or 0) + uncounted, 0
            # The creator's own comments always come in full.
            if thread.get('fork') == 'owner' or len(thread['comments']) >= count or 'danmaku' in self.gaps.parts:
                continue
            is_cut = _looks_cut(thread['comments'], count)
            if (is_cut or _number(_oldest(thread['comments'])) != 1) and not self._add_older(thread, count) and is_cut:
                self.gaps.add_count('danmaku', self.refusal, self.received, self.announced)

    def _add_older(self, thread: dict[str, Any], count: int) -> bool:
        """Returns False if the server refuses older comments."""
        comments = thread['comments']
        seen = {(comment.get('id'), _number(comment)) for comment in comments}
        params = {**(self.server.get('params') or {}), 'targets': [{'id': str(thread.get('id')), 'fork': thread.get('fork')}]}
        history, name, end = self.gaps.history, f'{thread.get("id")} {thread.get("fork")}', max(map(_time, comments)) + 1
        # A page can end among the comments of one second.
        when = start = history.advance(name, _time(_oldest(comments)) + 1, end)
        while len(comments) < count and when > self.gaps.danmaku_until and self.gaps.allows_history_request(self.received, self.announced):
            try:
                response = self._request(params, {'when': when, 'res_from': -PAGE_SIZE})
            except ThreadError as error:
                if error.kind == 'login':
                    self.refusal = 'login'
                elif error.kind != 'forbidden':
                    raise
                return False
            page = traverse_obj(response, (
                'data', 'threads', lambda _, other: (other.get('id'), other.get('fork')) == (thread.get('id'), thread.get('fork')),
                'comments', ..., {dict}))
            if not page:
                # The first page would at least repeat the oldest known comment.
                return when != start or bool(self.ie.is_logged_in)
            new = {key: comment for comment in page if (key := (comment.get('id'), _number(comment))) not in seen}
            if not new and max(map(_time, page)) > when:
                return False
            seen.update(new)
            comments[:0] = new.values()
            history.count += len(new)
            is_first = _number(_oldest(page)) == 1 or len(comments) >= count
            when = history.advance(name, 0 if is_first else min(_time(_oldest(page)) + 1, when - 1), end)
        return True

    def _request(self, params: dict[str, Any], additionals: dict[str, Any], may_renew: bool = True) -> dict[str, Any]:
        body = {'additionals': additionals, 'params': params, 'threadKey': self.server['threadKey']}
        text, handle = self.ie._download_webpage_handle(
            f'{self.server["server"]}/v1/threads', self.video_id, errnote='Could not download the danmaku', query={'pc': '1'},
            data=json.dumps(body).encode(), headers={**HEADERS, 'Content-Type': 'text/plain;charset=UTF-8'}, expected_status=(400, 401, 403))
        response: dict[str, Any] = self.ie._parse_json(text, self.video_id, fatal=handle.status == 200)
        code = traverse_obj(response, ('meta', 'errorCode', {str}))
        status = max(handle.status, traverse_obj(response, ('meta', 'status', {int})) or 0)
        if code == 'EXPIRED_TOKEN' and may_renew:
            key = self.ie._download_json(
                'https://nvapi.nicovideo.jp/v1/comment/keys/thread', self.video_id, query={'videoId': self.video_id}, headers=HEADERS)
            self.server['threadKey'] = traverse_obj(key, ('data', 'threadKey'))
            return self._request(params, additionals, may_renew=False)
        if code or status >= 400:
            raise ThreadError(code, status)
        return response


def _withheld(streams: list[dict[str, Any]]) -> str | None:
    """The name of the best stream, unless it is available."""
    def rank(stream: dict[str, Any]) -> list[int]:
        return [stream.get(key) or 0 for key in ('height', 'qualityLevel', 'bitRate', 'isAvailable')]

    best = max(streams, key=rank, default=None)
    return best.get('id') if best and not best.get('isAvailable') else None


class HorahoraNiconicoIE(NiconicoIE, plugin_name='horahora'):  # type: ignore[call-arg, misc]
    # Responses in other languages have had other tags and comments, or none.
    _HEADERS = HEADERS
    _newest = 0

    def _extract_formats(self, api_data: dict[str, Any], *args: Any, **kwargs: Any) -> list[dict[str, Any]] | None:
        formats: list[dict[str, Any]] | None = super()._extract_formats(api_data, *args, **kwargs)
        videos, audios = (traverse_obj(api_data, ('media', 'domand', kind, ..., {dict})) for kind in ('videos', 'audios'))
        self._downloader.gaps.compare_formats(formats or [], _withheld(videos), bool(audios), _withheld(audios))
        return formats

    def _download_comment_data(self, video_id: str, api_data: dict[str, Any]) -> dict[str, Any] | None:
        if not self._downloader.gaps.wants('danmaku'):
            return None
        self._downloader.gaps.compared.add('danmaku')
        response = Threads(self, video_id, api_data).read()
        self._newest = max(traverse_obj(response, ('data', 'threads', ..., 'comments', -1, {_time})), default=0)
        return response

    def _real_extract(self, url: str) -> dict[str, Any]:
        info = super()._real_extract(url)
        return {**info, **self._downloader.gaps.danmaku_fields(self._newest)}
