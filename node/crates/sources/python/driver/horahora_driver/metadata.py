"""Prepares info.json for the archive."""
import itertools
import json
import os

from .values import Info, plain

SECRETS = {'cookies', 'http_headers', 'authorization'}
# Sites sign the URLs of media files for this computer. Some contain its IP address.
SIGNED = {'url', 'manifest_url', 'fragment_base_url', 'fragments'}


def forget_secrets(info: object, left_out: set[str] = SECRETS | SIGNED) -> None:
    """Removes login data and signed URLs, because everyone can read the archived metadata."""
    if isinstance(info, dict):
        for key in [key for key in info if isinstance(key, str) and key.lower() in left_out]:
            del info[key]
        for key, value in info.items():
            forget_secrets(value, SECRETS if key == 'thumbnails' else left_out)
    elif isinstance(info, list):
        for value in info:
            forget_secrets(value, left_out)


def clean_metadata(folder: str, path: str | None, whole: Info) -> str | None:
    """Rewrites the info.json of a part for the archive, with the fields of the whole video. Returns its file name."""
    if not path or not os.path.isfile(path):
        return None
    with open(path, encoding='utf-8') as file:
        info = plain({**json.load(file), **whole})
    forget_secrets(info)
    # Subtitles are archived as separate files.
    for track in itertools.chain.from_iterable((info.get('subtitles') or {}).values()):
        track.pop('data', None)
    with open(path + '.new', 'w', encoding='utf-8') as file:
        json.dump(info, file, ensure_ascii=False)
    os.replace(path + '.new', path)
    return os.path.relpath(path, folder)
