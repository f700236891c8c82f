"""Makes wheels of the installed yt-dlp under other versions, with the changes in CHANGES. Versions of the year 3000 need Python 4.

usage: wheels.py FOLDER VERSION[:CHANGE]...
"""
import pathlib
import sys
import zipfile
from collections.abc import Iterator
from types import ModuleType

import yt_dlp
import yt_dlp_ejs

FAIL = '\n        raise KeyError("changed")'
EXTRACT = 'def _real_extract(self, url):'
PARSE = 'def _parse_json(self, json_string, video_id, transform_source=None, fatal=True, errnote=None, **parser_kwargs):'
# An extractor's file, a text in it, and its replacement.
CHANGES = {
    'generic': ('generic', EXTRACT, EXTRACT + FAIL),
    # The test of an update does not notice this one, because only the made-up site has such IDs.
    'json': ('common', PARSE, PARSE + '\n        if str(video_id).startswith("fx"): raise KeyError("changed")'),
    'niconico-hook': ('niconico', '_download_comment_data', '_download_threads'),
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
        if change and name == f'yt_dlp/extractor/{CHANGES[change][0]}.py':
            _, old, new = CHANGES[change]
            assert old.encode() in text, change
            text = text.replace(old.encode(), new.encode())
        yield name, text


def write_wheel(folder: str, module: ModuleType, version: str, change: str) -> None:
    name = module.__name__
    info = f'{name}-{version}.dist-info'
    with zipfile.ZipFile(f'{folder}/{name}-{version}-py3-none-any.whl', 'w') as file:
        for path, text in files_of(module, version, change):
            file.writestr(path, text)
        file.writestr(f'{info}/METADATA', f'Metadata-Version: 2.1\nName: {name.replace("_", "-")}\nVersion: {version}\n'
                                          f'Requires-Python: >={4 if version.startswith("3000.") else 3}\n')
        file.writestr(f'{info}/WHEEL', 'Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n')
        file.writestr(f'{info}/RECORD', '')


for wanted in sys.argv[2:]:
    for package in yt_dlp, yt_dlp_ejs:
        write_wheel(sys.argv[1], package, *wanted.partition(':')[::2])
