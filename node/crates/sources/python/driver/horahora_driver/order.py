"""The arguments of a run."""
import dataclasses
from typing import Self


@dataclasses.dataclass
class Order:
    mode: str = 'list'
    skip: int = 0
    max_items: int = 1
    folder: str = '.'
    skipped_parts: set[str] = dataclasses.field(default_factory=set)
    hurry: bool = False
    best_thumbnail: bool = False
    comments_until: int = 0
    danmaku_until: int = 0
    danmaku_progress: str = ''
    danmaku_reader: int = 0
    # Whether sites can lead to this computer and its network.
    allows_private: bool = False
    ytdlp_args: list[str] = dataclasses.field(default_factory=list)

    @classmethod
    def parse(cls, args: list[str], allows_private: bool) -> Self:
        mode, skip, max_items, folder, *rest = args
        order = cls(mode, int(skip), int(max_items), folder, allows_private=allows_private)
        while rest:
            match option := rest.pop(0):
                case '--skip-part':
                    order.skipped_parts.add(rest.pop(0))
                case '--hurry':
                    order.hurry = True
                case '--best-thumbnail':
                    order.best_thumbnail = True
                case '--comments-until':
                    order.comments_until = int(rest.pop(0))
                case '--danmaku-until':
                    order.danmaku_until = int(rest.pop(0))
                case '--danmaku-progress':
                    order.danmaku_progress = rest.pop(0)
                case '--danmaku-reader':
                    order.danmaku_reader = int(rest.pop(0))
                case _:
                    order.ytdlp_args = merge_extractor_args([option, *rest])
                    break
        return order

    def wants(self, part: str, language: str | None = None) -> bool:
        return self.mode == 'fetch' and not {part, f'{part}:{language}'} & self.skipped_parts


def merge_extractor_args(args: list[str]) -> list[str]:
    """Makes each `--extractor-args` include the earlier ones for its extractor. yt-dlp would use only the last."""
    merged: list[str] = []
    known: dict[str, list[str]] = {}
    for arg in args:
        option, joined, value = arg.partition('=') if arg.startswith('--extractor-args=') else ('', '', arg)
        if (joined or merged[-1:] == ['--extractor-args']) and ':' in value:
            extractor, _, settings = value.partition(':')
            known.setdefault(extractor.lower(), []).append(settings)
            value = f'{extractor}:{";".join(filter(None, known[extractor.lower()]))}'
        merged.append(option + joined + value)
    return merged
