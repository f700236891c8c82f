"""Tests that the comparison detects changes. The answers are made from the expected ones, so no node runs."""

import json
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from compare import ANY, FOLLOWED, awaits_own_file, compare, contains, is_any, is_converted, with_allowed_changes

RELEASES = sorted(file.parent for file in Path(__file__).parent.glob('*/made.json'))
EXAMPLES: dict[str, Any] = {'null': None, 'bool': True, 'number': 1, 'text': 'text', 'list': [], 'object': {}}
# Receives an object of an answer, and returns the fields to replace in it.
Change = Callable[[dict[str, Any]], dict[str, Any]]


def no_change(_: dict[str, Any]) -> dict[str, Any]:
    return {}


def changed(expected: Any, change: Change, replaced: list[str]) -> Any:
    """The answers of a version that makes this change in every object. Adds the names of the changed fields to `replaced`."""
    if is_any(expected):
        return EXAMPLES[expected[ANY][0]]
    if isinstance(expected, list):
        return [changed(item, change, replaced) for item in expected]
    if not isinstance(expected, dict):
        return expected
    if expected.get('id') == FOLLOWED and expected.get('held') in ('none', 'part'):
        # Its copy may become complete.
        change = no_change
    fields = change(expected)
    replaced += fields
    unchecked = 'plan' if awaits_own_file(expected) else None
    return {name: changed(value, no_change if name == unchecked else change, replaced) for name, value in expected.items()} | fields


def doubled(name: str) -> Change:
    return lambda fields: {name: fields[name] * 2} if type(fields.get(name)) is int and fields[name] else {}


def note_of_deleted_comment(note: Callable[[str], str | None]) -> Change:
    return lambda fields: {'gone': note(fields['gone'])} if 'reply_to' in fields and fields.get('gone') else {}


class Answers(unittest.TestCase):
    def assert_detects(self, change: Change, *, every: bool = True) -> None:
        """Each release must have values that the change affects. `every` says whether all of them are differences, or none."""
        self.assertTrue(RELEASES)
        for release in RELEASES:
            with self.subTest(release.name):
                expected = json.loads((release / 'expected.json').read_text('utf-8'))
                replaced: list[str] = []
                differences: list[str] = []
                compare(with_allowed_changes(expected), changed(expected, change, replaced), '', differences.append)
                self.assertTrue(replaced)
                self.assertEqual(len(differences), len(replaced) if every else 0, differences[:5])

    def test_private_block_that_becomes_shared_is_detected(self) -> None:
        self.assert_detects(lambda fields: {'told': not fields['told']} if isinstance(fields.get('told'), bool) else {})

    def test_doubled_sizes_are_detected(self) -> None:
        self.assert_detects(lambda fields: {} if is_converted(fields) else doubled('bytes')(fields))

    def test_doubled_numbers_of_videos_are_detected(self) -> None:
        self.assert_detects(doubled('videos'))

    def test_incomplete_copy_that_becomes_complete_is_detected(self) -> None:
        self.assert_detects(lambda fields: {'held': 'whole'} if fields.get('held') in ('none', 'part') else {})

    def test_missing_note_of_a_deleted_comment_is_detected(self) -> None:
        self.assert_detects(note_of_deleted_comment(lambda _: None))

    def test_reworded_note_of_a_deleted_comment_is_allowed(self) -> None:
        self.assert_detects(note_of_deleted_comment(lambda note: 'Deleted: ' + note.partition(': ')[2]), every=False)

    def test_new_fields_are_allowed(self) -> None:
        self.assert_detects(lambda _: {'new_field': 1}, every=False)


class NamedFields(unittest.TestCase):
    def test_additions_and_another_order_are_allowed(self) -> None:
        self.assertTrue(contains({'items': [{'id': 3}, {'id': 2, 'new': 0}, {'id': 1}], 'total': 3}, {'items': [{'id': 1}, {'id': 2}]}))

    def test_missing_and_changed_values_are_detected(self) -> None:
        expected = {'budget': None, 'items': [{'lent': True}]}
        self.assertTrue(contains(expected, expected))
        changes: list[dict[str, Any]] = [{'budget': 0}, {'items': []}, {'items': [{}]}, {'items': [{'lent': False}]}, {'items': [{'lent': 1}]}]
        for response in (None, {'items': expected['items']}, *(expected | change for change in changes)):
            self.assertFalse(contains(response, expected), response)


if __name__ == '__main__':
    unittest.main()
