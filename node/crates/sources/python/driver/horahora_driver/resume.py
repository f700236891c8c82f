"""Lets a download continue only with the files that it began with. yt-dlp would append to a partial file without comparing anything."""
import json
import os
import re
import urllib.parse

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.networking import Response  # type: ignore[import-untyped]

from .parts import files_of
from .values import Info, plain

MEDIA_FILE = re.compile(r'(?:part\d+-)?media\.')


class Replaced(Exception):
    """The site has replaced a file of which a part is already downloaded."""


class DownloadRecord:
    """The identity of the formats and files in a download's folder, across runs."""

    def __init__(self, folder: str, parts: list[Info]) -> None:
        self.folder, self.path = folder, os.path.join(folder, 'download.json')
        self.formats = plain([[part.get('duration'), *map(self.identity_of_format, files_of(part))] for part in parts])
        # Some servers give each response a new date or ETag, so these are compared only with those of an earlier run.
        self.seen: set[str] = set()
        self.files: dict[str, list[object]] = {}
        try:
            with open(self.path, encoding='utf-8') as file:
                formats, self.files = json.load(file)
        except (OSError, ValueError, TypeError):
            formats = None
        if formats != self.formats:
            self.start_again()

    @staticmethod
    def identity_of_format(file: Info) -> list[object]:
        # YouTube's URLs contain the time of the encoding.
        encoded = urllib.parse.parse_qs(urllib.parse.urlsplit(str(file.get('url'))).query).get('lmt')
        return [file.get('format_id'), file.get('filesize'), encoded]

    def start_again(self) -> None:
        """Deletes all media files, also complete ones: video and audio of two versions do not belong together."""
        for name in filter(MEDIA_FILE.match, os.listdir(self.folder)):
            os.remove(os.path.join(self.folder, name))
        self.files = {}
        self.save()

    def check(self, path: str, response: Response) -> None:
        """Raises `Replaced` if a response continues a file with the bytes of another one."""
        name, headers = os.path.basename(path), response.headers
        start, _, size = utils.parse_http_range(headers.get('Content-Range'))
        identity = [size or utils.int_or_none(headers.get('Content-Length')), headers.get('Last-Modified'), headers.get('ETag')]
        if start:
            compared = 1 if name in self.seen else len(identity)
            if any(None not in (now, before) and now != before for now, before in zip(identity[:compared], self.files.get(name, ()))):
                response.close()
                raise Replaced
        else:
            self.files[name] = identity
            self.save()
        self.seen.add(name)

    def save(self) -> None:
        with open(self.path + '.new', 'w', encoding='utf-8') as file:
            json.dump([self.formats, self.files], file)
        os.replace(self.path + '.new', self.path)
