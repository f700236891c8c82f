"""Makes wheels of the installed yt-dlp under other versions, with the changes in CHANGES. Versions of the year 3000 need Python 4.
The change `needs-deno` requires a later Deno, and `brings-deno` also makes a wheel of that.

usage: wheels.py FOLDER VERSION[:CHANGE]...
"""
import pathlib
import sys
import zipfile
from collections.abc import Iterable, Iterator
from types import ModuleType

import yt_dlp
import yt_dlp_ejs

FAIL = '\n        raise KeyError("changed")'
EXTRACT = 'def _real_extract(self, url):'
PARSE = 'def _parse_json(self, json_string, video_id, transform_source=None, fatal=True, errnote=None, **parser_kwargs):'
DENO = '2099.0.0'
NEEDS_DENO = ('utils/_jsruntime', 'MIN_SUPPORTED_VERSION = (', 'MIN_SUPPORTED_VERSION = (2099, 0, 0) or (')
# A module, a text in it, and its replacement.
CHANGES = {
    'generic': ('extractor/generic', EXTRACT, EXTRACT + FAIL),
    # The test of an update does not notice this one, because only the made-up site has such IDs.
    'json': ('extractor/common', PARSE, PARSE + '\n        if str(video_id).startswith("fx"): raise KeyError("changed")'),
    'niconico-hook': ('extractor/niconico', '_download_comment_data', '_download_threads'),
    'needs-deno': NEEDS_DENO,
    'brings-deno': NEEDS_DENO,
}


def files_of(module: ModuleType, version: str, change: str) -> Iterator[tuple[str, bytes]]:
    root = pathlib.Path(module.__file__).parent
    for path in sorted(root.rglob('*')):
        if path.is_dir() or '__pycache__' in path.parts:
            continue
        name = f'{root.name}/{path.relative_to(root)}'
        text = path.read_bytes()
        if name == 'yt_dlp/version.py':
            text = f'__version__ = {version!r}\nRELEASE_GIT_HEAD = VARIANT = UPDATE_HINT = None\nCHANNEL = ORIGIN = "test"\n'.encode()
        if change and name == f'yt_dlp/{CHANGES[change][0]}.py':
            _, old, new = CHANGES[change]
            assert old.encode() in text, change
            text = text.replace(old.encode(), new.encode())
        yield name, text


def write_wheel(folder: str, name: str, version: str, files: Iterable[tuple[str, bytes]], needs: str = '') -> None:
    info = f'{name}-{version}.dist-info'
    with zipfile.ZipFile(f'{folder}/{name}-{version}-py3-none-any.whl', 'w') as file:
        for path, text in files:
            entry = zipfile.ZipInfo(path)
            entry.external_attr = 0o100755 << 16
            file.writestr(entry, text)
        file.writestr(f'{info}/METADATA', f'Metadata-Version: 2.1\nName: {name.replace("_", "-")}\nVersion: {version}\n'
                                          f'Requires-Python: >={4 if version.startswith("3000.") else 3}\n{needs}')
        file.writestr(f'{info}/WHEEL', 'Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n')
        file.writestr(f'{info}/RECORD', '')


def write_deno(folder: str) -> None:
    """It is the installed one, with another version."""
    script = f'#!/bin/sh\n[ "$1" = --version ] && echo "deno {DENO}" || exec {pathlib.Path(sys.executable).with_name("deno")} "$@"\n'
    write_wheel(folder, 'deno', DENO, [(f'deno-{DENO}.data/scripts/deno', script.encode())])


for wanted in sys.argv[2:]:
    version, _, change = wanted.partition(':')
    needs = f'Provides-Extra: deno\nRequires-Dist: deno>={DENO}; extra == "deno"\n' if change.endswith('-deno') else ''
    write_wheel(sys.argv[1], 'yt_dlp', version, files_of(yt_dlp, version, change), needs)
    write_wheel(sys.argv[1], 'yt_dlp_ejs', version, files_of(yt_dlp_ejs, version, change))
    if change == 'brings-deno':
        write_deno(sys.argv[1])
