"""Applies removed.txt to what a release recorded: removed fields go, and renamed ones get their present names."""

import fnmatch
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

LINE = re.compile(r'(\S+)\s+([\w.]+)(?:=(\S+))?(?:\s+->\s+(\w+))?')


class Change(NamedTuple):
    route: str
    field: str
    # The value of the field that identifies an item of a list. None if the change concerns the field itself.
    item: str | None
    # None for a removal.
    new_name: str | None


def parse(text: str) -> list[Change]:
    changes = []
    for line in filter(None, (line.partition('#')[0].strip() for line in text.splitlines())):
        match = LINE.fullmatch(line)
        if not match:
            raise ValueError(f'could not read removed.txt: “{line}” is neither ROUTE FIELD nor ROUTE FIELD -> NEW')
        changes.append(Change(*match.groups()))
    return changes


CHANGES = parse(Path(__file__).with_name('removed.txt').read_text('utf-8'))


def changes_at(path: str, changes: Sequence[Change] = CHANGES) -> list[Change]:
    return [change for change in changes if fnmatch.fnmatchcase(path.partition('?')[0], change.route)]


def present_name(changes: Sequence[Change], position: str, item: str | None = None) -> str | None:
    """The present name of the field at a position such as `.kept.job`, or of the item that it identifies. None if it was removed."""
    names = (change.new_name for change in changes if change.item == item and position.endswith('.' + change.field))
    return next(names, item or position.rpartition('.')[2])


def revised(value: Any, changes: Sequence[Change], position: str = '') -> Any:
    """A recorded body as this version must return it. None for a removed item."""
    if changes and isinstance(value, list):
        return [new for old in value if (new := revised(old, changes, position)) is not None or old is None]
    if not changes or not isinstance(value, dict):
        return value
    items = {key: present_name(changes, f'{position}.{key}', text) for key, text in value.items() if text and isinstance(text, str)}
    if None in items.values():
        return None
    names = {key: present_name(changes, f'{position}.{key}') for key in value}
    return {names[key]: revised(field, changes, f'{position}.{key}') for key, field in (value | items).items() if names[key]}
