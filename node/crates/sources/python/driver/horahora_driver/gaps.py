"""Records what a site announces but does not give. The plugins for single sites report here."""
import dataclasses
import json
from collections.abc import Callable
from typing import Any

# Sites go on counting deleted and hidden posts. A difference up to this number or this share is no sign of withheld ones.
DELETED_POSTS = 20
DELETED_SHARE = 0.25
# Requests for older danmaku while a video waits for them, and later. 300 take a quarter of an hour at the default limit.
QUICK_HISTORY_REQUESTS = 8
MAX_HISTORY_REQUESTS = 300
# The files of more danmaku would be too large for the player.
MAX_DANMAKU = 100_000
# Each interrupted run can add a range.
MAX_RANGES = 10


@dataclasses.dataclass
class History:
    """How far the download of older danmaku has come, across runs."""
    # The periods that are read, by thread or part. Each plugin chooses its unit of time.
    ranges: dict[str, list[list[int]]] = dataclasses.field(default_factory=dict)
    # The number of older danmaku in them.
    count: int = 0

    @classmethod
    def read(cls, saved: str) -> 'History':
        try:
            fields = json.loads(saved)
            return cls({key: [[int(start), int(end)] for start, end in ranges] for key, ranges in fields['ranges'].items()}, int(fields['count']))
        except (AttributeError, LookupError, TypeError, ValueError):
            return cls()

    def advance(self, key: str, start: int, end: int) -> int:
        """Records that a run has read back from `end` to `start`. Returns the time at which it continues."""
        older = []
        for known in self.ranges.get(key, ()):
            if known[1] >= start:
                start = min(start, known[0])
            else:
                older.append(known)
        self.ranges[key] = [[start, end], *older[-MAX_RANGES:]]
        return start


@dataclasses.dataclass
class Gaps:
    # Whether this run downloads a part.
    wants: Callable[[str], bool]
    # The kind and the details of an error.
    describe: Callable[[Exception], dict[str, str]]
    max_height: float | None
    is_quick: bool
    # The time up to which the node has the comments, or 0.
    comments_until: int
    # The time up to which the node has all danmaku, or 0.
    danmaku_until: int
    # The version of the plugin's rules by which that time was found.
    danmaku_reader: int
    history: History
    parts: dict[str, dict[str, str | None]] = dataclasses.field(default_factory=dict)
    # The parts whose hooks yt-dlp has called: see hooks.py.
    compared: set[str] = dataclasses.field(default_factory=set)
    history_requests: int = 0

    def add(self, part: str, kind: str | None, details: str) -> None:
        """Without a kind, the node fetches the rest of the part right after the video."""
        self.parts[part] = {'part': part, 'kind': kind, 'details': details}

    def add_failure(self, part: str, error: Exception) -> None:
        self.add(part, **self.describe(error))

    def add_count(self, part: str, kind: str, received: int, announced: int) -> None:
        """`announced` is 0 if the site gives no count."""
        self.add(part, kind, f'The site {f"counts {announced}" if announced else "has more"}, and the node received {received}.')

    @staticmethod
    def is_short(received: int, announced: int) -> bool:
        """Whether more posts are missing than deletions explain."""
        return announced - received > max(DELETED_POSTS, announced * DELETED_SHARE)

    def allows_history_request(self, received: int, announced: int) -> bool:
        """Counts a request for older danmaku. At the limit, records the gap instead."""
        self.history_requests += 1
        if self.is_quick and self.history_requests > QUICK_HISTORY_REQUESTS:
            self.add('danmaku', None, '')
        elif self.history_requests > MAX_HISTORY_REQUESTS or max(received, self.history.count) >= MAX_DANMAKU:
            self.add_count('danmaku', 'too_large', max(received, self.history.count), announced)
        else:
            return True
        return False

    def use_danmaku_reader(self, version: int) -> None:
        """Forgets up to which time the danmaku are complete, if older rules have found that time."""
        if self.danmaku_reader < version:
            self.danmaku_until = 0
        self.danmaku_reader = version

    def danmaku_fields(self, newest: int) -> dict[str, Any]:
        """The fields of info.json for the options `--danmaku-…`. `newest` is the time of the latest danmaku."""
        is_finished = 'danmaku' not in self.parts or self.parts['danmaku']['kind'] == 'too_large'
        until = max(newest if is_finished else 0, self.danmaku_until)
        fields: dict[str, Any] = {'danmaku_until': until} if until else {}
        if until and self.danmaku_reader:
            fields['danmaku_reader'] = self.danmaku_reader
        if self.history.count and not (is_finished and newest):
            fields['danmaku_progress'] = dataclasses.asdict(self.history)
        return fields

    def compare_formats(self, formats: list[dict[str, Any]], better_video: str | None, announces_audio: bool, better_audio: str | None = None) -> None:
        """`better_video` and `better_audio` name the best formats that the site reserves for accounts."""
        self.compared.add('formats')
        if not formats:
            return
        if self.max_height and max(min(filter(None, (file.get('width'), file.get('height'))), default=0) for file in formats) >= self.max_height:
            better_video = better_audio = None
        if announces_audio and not any(file.get('acodec') != 'none' and file.get('url') for file in formats):
            self.add('formats', 'forbidden', 'The site announces an audio track, but did not give it.')
        elif better := better_video or better_audio:
            self.add('formats', 'login', f'The site also has {better}.')
