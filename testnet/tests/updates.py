"""Checks that a change in yt-dlp which would lose data fails the test of its site, and is a named gap in a download.

Each case changes the source of one module of yt-dlp, in a process of its own.

usage: updates.py PLUGINS
"""
import functools
import importlib
import pathlib
import sys
from collections.abc import Callable

from horahora_driver import canned, self_test
from horahora_driver.client import Paced
from horahora_driver.hooks import add_missed_hooks
from horahora_driver.order import Order
from horahora_driver.run import load_plugins

PLUGINS = sys.argv[1]
BROKEN = 'extractor_broken'


def replace(site: str, old: str, new: str) -> None:
    module = importlib.import_module(f'yt_dlp.extractor.{site}')
    source = pathlib.Path(module.__file__).read_text()
    assert old in source, old
    for name in [name for name in vars(module) if not name.startswith('__')]:
        delattr(module, name)
    exec(compile(source.replace(old, new), module.__file__, 'exec'), vars(module))  # noqa: S102 - this stands for another version


def niconico() -> canned.Result:
    pages = functools.partial(canned.niconico_page, 250, range(1, 251))
    result = canned.fetch(PLUGINS, canned.NICONICO_URL, canned.niconico_routes(250, pages, isPrivate=True), has_account=True)
    assert result.info['availability'] == 'private'
    return result


def bilibili() -> canned.Result:
    pages = [{'cid': canned.CID + 1, 'part': ''}, {'cid': canned.CID, 'part': ''}]
    return canned.fetch(PLUGINS, canned.BILIBILI_URL, {**canned.bilibili_routes(pages=pages), **canned.bilibili_subtitles(needs_login=False)})


def check_change(site: str, old: str, new: str, reason: str, download: Callable[[], canned.Result], missing: dict[str, str]) -> None:
    replace(site, old, new)
    load_plugins('default', PLUGINS)
    failure = self_test.failure_of(functools.partial(getattr(self_test, f'test_{site}'), PLUGINS))
    assert reason in failure if reason else not failure, failure
    assert (found := download().missing) == missing, found


def check_youtube(has_hooks: bool) -> None:
    def extract(self: object, _: str) -> dict:
        getattr(self, '_extract_player_responses', list)()
        return {'extractor_key': 'Youtube', 'formats': [{'format_id': '1'}], '__post_extractor' if has_hooks else '__later': dict}

    extractor = importlib.import_module('yt_dlp.extractor.youtube').YoutubeIE
    extractor.extract = extract
    if has_hooks:
        extractor._extract_player_responses = lambda _: ([{'streamingData': {}}], None)
    else:
        del extractor._extract_player_responses
    ydl = Paced(Order('fetch'), {'writesubtitles': True, 'getcomments': True}, False)
    add_missed_hooks(ydl, ydl.get_info_extractor('Youtube').extract(''))
    missing = {part: gap['kind'] for part, gap in ydl.gaps.parts.items()}
    assert missing == ({} if has_hooks else dict.fromkeys(('formats', 'subtitles', 'comments'), BROKEN)), missing


CHANGES = [
    ('niconico', 'NiconicoIE', 'NiconicoIE', '', niconico, {}),
    ('niconico', '_download_comment_data', '_download_threads', 'got 100 of 250 danmaku', niconico, {'danmaku': BROKEN}),
    ('niconico', '_extract_formats(', '_read_formats(', 'not compared with the site: formats', niconico, {'formats': BROKEN}),
    ('niconico', '_HEADERS', '_API_HEAD', 'niconico_video.py could not be imported: AttributeError', niconico, {'formats': BROKEN, 'danmaku': BROKEN}),
    ('bilibili', 'BiliBiliIE', 'BiliBiliIE', '', bilibili, {}),
    ('bilibili', 'self.extract_subtitles(', 'BilibiliBaseIE._get_subtitles(self, ', 'got 100 of 150 danmaku', bilibili, {'danmaku': BROKEN}),
    ('bilibili', 'extract_formats(', 'read_formats(', 'not compared with the site: formats', bilibili, {'formats': BROKEN}),
    ('bilibili', 'self.extract_comments(aid)', 'dict', 'not compared with the site: comments', bilibili, {'comments': BROKEN}),
    ('bilibili', "'https://api.bilibili.com/x/player/wbi/v2'", "'https://api.bilibili.com/x/player/wbi/v2?'", 'subtitles', bilibili, {'subtitles': BROKEN}),
    ('bilibili', "self._download_json(\n                'https://api.bilibili.com/pgc/player", "BilibiliBaseIE(self._downloader)._download_json('https://api.bilibili.com/pgc/player",
     'preview', bilibili, {}),
    ('bilibili', "'subtitle_url'", "'subtitle_link'", 'subtitles', bilibili, {'subtitles': BROKEN}),
    # The result would be the wrong part.
    ('bilibili', "/x/player/pagelist'", "/x/player/pagelist?'", 'chosen part', bilibili, {'video': BROKEN}),
    ('bilibili', 'self._download_webpage_handle(', 'InfoExtractor._download_webpage_handle(self, ', 'chosen part', bilibili, {'video': BROKEN}),
]
checks = [*(functools.partial(check_change, *change) for change in CHANGES), *(functools.partial(check_youtube, has) for has in (True, False))]
failures = [(check.args[:3], failure) for check in checks if (failure := self_test.failure_of(check))]
assert not failures, failures
