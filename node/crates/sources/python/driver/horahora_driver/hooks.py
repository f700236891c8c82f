"""Names the parts whose hooks yt-dlp has not called.

The plugins and originals.py override private methods of extractors. If yt-dlp renames one, or skips a plugin whose import fails, the
download still succeeds. It then has only what yt-dlp itself reads, and nothing was compared with what the site announces.
"""
from typing import TYPE_CHECKING

from yt_dlp.version import __version__ as VERSION  # type: ignore[import-untyped]

from .values import Info

if TYPE_CHECKING:
    from .client import Paced

BILIBILI = ('formats', 'subtitles', 'danmaku', 'comments')
# By extractor: the parts that its hooks add to `Gaps.compared`.
HOOKS: dict[str, tuple[str, ...]] = {
    'BiliBili': BILIBILI,
    'BiliBiliBangumi': BILIBILI,
    'BilibiliCheese': BILIBILI,
    'Niconico': ('formats', 'danmaku'),
    'Youtube': ('formats', 'subtitles', 'comments'),
}
# Without these options of yt-dlp, its extractors leave out a part on purpose.
OPTIONS = {'subtitles': 'writesubtitles', 'danmaku': 'writesubtitles', 'comments': 'getcomments'}


def add_missed_hooks(ydl: 'Paced', info: Info) -> None:
    extractor = info.get('extractor_key')
    # A copy from the web archives has the key of an extractor that has not run.
    if extractor not in ydl.watched:
        return
    for part in HOOKS.get(extractor, ()):
        is_wanted = ydl.params.get(OPTIONS[part]) if part in OPTIONS else info.get('formats')
        if is_wanted and part not in ydl.gaps.compared and part not in ydl.gaps.parts:
            ydl.gaps.add(part, 'extractor_broken', f'yt-dlp {VERSION} did not call the code of Horahora that completes this part.')
