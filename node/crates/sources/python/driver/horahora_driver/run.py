"""Carries out one order."""
import contextlib
import fcntl
import functools
import os
import traceback
from collections.abc import Iterator

import yt_dlp  # type: ignore[import-untyped]
from yt_dlp.globals import plugin_dirs  # type: ignore[import-untyped]
from yt_dlp.plugins import load_all_plugins  # type: ignore[import-untyped]

from .client import Paced
from .creators import read_creator
from .events import say
from .failures import OTHER_ERROR, causes, fail, report_failure, rule_of
from .fetch import fetch
from .links import inspect
from .lists import list_source
from .order import Order
from .outside import Outside

# Number of calls that the warning about an unexpected error names.
SHOWN_CALLS = 5


def run(order: Order) -> None:
    parsed = yt_dlp.parse_options(['--ignore-config', '--no-color', '--quiet', '--no-progress', '--no-warnings',
                                   '--concat-playlist', 'never', *order.ytdlp_args])
    load_plugins(*parsed.options.plugin_dirs)
    options = dict(parsed.ydl_opts, ignoreerrors=False, logtostderr=True)
    if order.mode == 'fetch':
        # A list with a single video counts as that video. Parts are joined by the node, so it needs their formats, but not the
        # info.json of their list.
        options.update(allow_playlist_files=False, extract_flat=False)
    else:
        options['lazy_playlist'] = True
    with own(order.folder) if order.mode == 'fetch' else contextlib.nullcontext(), Paced(order, options) as ydl:
        if order.mode == 'inspect':
            for url in parsed.urls:
                inspect(ydl, url)
        else:
            contact_site(ydl, parsed.urls[0])


@functools.cache
def load_plugins(*folders: str) -> None:
    """Tests carry out several orders in one process, and a plugin must replace its extractor only once."""
    plugin_dirs.value = list(folders)
    load_all_plugins()


def contact_site(ydl: Paced, url: str) -> None:
    outside = None if ydl.order.allows_private else Outside(ydl.proxies.values())
    try:
        {'list': list_source, 'creator': read_creator, 'fetch': fetch}[ydl.order.mode](ydl, url)
    except Exception as error:  # noqa: BLE001 - each error is reported as a line of JSON
        if outside and outside.refused:
            fail('refused', outside.refused)
            return
        if rule_of(error, url) is OTHER_ERROR:
            say(t='warning', message=origin_of(causes(error)[-1]))
        report_failure(ydl, error, url)


def origin_of(error: BaseException) -> str:
    """The last calls before an error, for bug reports. Folders are left out, because they can contain the user's name."""
    calls = traceback.extract_tb(error.__traceback__)[-SHOWN_CALLS:]
    return f'{type(error).__name__} at ' + ' > '.join(f'{os.path.basename(call.filename)}:{call.lineno}' for call in calls)


@contextlib.contextmanager
def own(folder: str) -> Iterator[None]:
    """Waits until an earlier run has released the folder."""
    with open(os.path.join(folder, '.lock'), 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
