"""Tests which changes of commands, fields and pages the check allows. No node runs."""

import json
import unittest
from typing import Any

from command_line import compare_commands
from pages import with_page_promises
from promises import has_rating, promised, with_hidden
from removed import changes_at, parse, revised
from test_compare import RELEASES

COMMAND: dict[str, Any] = {
    'options': {'--all': '', '--limit': '<N>', '--sort': '<ORDER>'},
    'actions': [],
    'values': {'--sort': ['new', 'old']},
    'args': ['[PAGE]'],
    'needed': [],
}
ARGUMENTS = {'list', '--all', '--limit=1', '--sort=new', '--sort=old', '1'}


def differences(accepted: set[str], help_text: str = 'Usage: horahora list', command: dict[str, Any] = COMMAND) -> list[str]:
    found: list[str] = []
    compare_commands({'list': command}, lambda *arguments: help_text if set(arguments) <= accepted else None, found.append)
    return found


class CommandLine(unittest.TestCase):
    def test_help_may_omit_everything(self) -> None:
        self.assertEqual(differences(ARGUMENTS), [])

    def test_each_refused_argument_is_detected(self) -> None:
        for argument in ARGUMENTS:
            self.assertEqual(len(differences(ARGUMENTS - {argument})), 1, argument)

    def test_refused_fixed_value_of_an_argument_is_detected(self) -> None:
        command = COMMAND | {'actions': ['first', 'last']}
        self.assertEqual(differences(ARGUMENTS | {'first', 'last'}, command=command), [])
        self.assertEqual(len(differences(ARGUMENTS | {'first'}, command=command)), 1)

    def test_argument_that_becomes_required_is_detected(self) -> None:
        self.assertTrue(differences(ARGUMENTS, 'Usage: horahora list <PAGE>'))


class Releases(unittest.TestCase):
    def test_only_the_baseline_has_an_interface(self) -> None:
        baselines = [release for release in RELEASES if json.loads((release / 'made.json').read_text('utf-8')).get('baseline')]
        self.assertEqual(len(baselines), 1)
        self.assertEqual([release for release in RELEASES if any(release.glob('surface/*.json'))], baselines)

    def test_each_release_has_a_config_file(self) -> None:
        self.assertEqual([release for release in RELEASES if not (release / 'surface/config.toml').exists()], [])


class RemovedFields(unittest.TestCase):
    CHANGES = parse('/a/* kept.job # gone\n/a/* old -> new\n/a/* key=x -> y\n/a/* key=z\n')

    def test_only_the_named_fields_and_items_change(self) -> None:
        recorded = {'job': 1, 'kept': {'job': 2, 'id': 3}, 'items': [{'key': 'x', 'old': None}, {'key': 'z'}, {'key': 'w'}]}
        expected = {'job': 1, 'kept': {'id': 3}, 'items': [{'key': 'y', 'new': None}, {'key': 'w'}]}
        self.assertEqual(revised(recorded, changes_at('/a/b?c=d', self.CHANGES)), expected)
        self.assertEqual(revised(recorded, changes_at('/b', self.CHANGES)), recorded)

    def test_malformed_line_is_refused(self) -> None:
        self.assertRaises(ValueError, parse, '/a old new')


class Ratings(unittest.TestCase):
    def test_only_videos_without_readable_details_may_be_hidden(self) -> None:
        for release in RELEASES:
            expected = promised(json.loads((release / 'expected.json').read_text('utf-8'))['a'])
            self.assertTrue(has_rating(expected['api'])['niconico:sm9'])
            self.assertEqual(with_hidden(expected, []), expected)

    def test_hidden_video_must_be_hidden_on_every_route(self) -> None:
        expected = promised(json.loads((RELEASES[0] / 'expected.json').read_text('utf-8'))['a'])
        hidden, manifest = with_hidden(expected, ['niconico:sm9']), expected['api']['node /api/v1/videos/niconico%3Asm9']['body']['manifest']
        self.assertEqual(hidden['api']['nobody /watch/niconico%3Asm9'], {'shows': False})
        self.assertEqual(hidden['media'][f'/media/{manifest} nobody'], 404)


class Pages(unittest.TestCase):
    def test_only_posted_pages_are_promised(self) -> None:
        kept = {'node /api/v1/settings': {'status': 200}, 'the app of x /Users/Me': {'status': 200}, 'nobody /lists/x': {'opens': True}}
        self.assertEqual(with_page_promises(kept | {'tanuki /settings': {'opens': True}, 'tanuki /lists': {'opens': True}}), kept)

    def test_refused_video_must_stay_hidden(self) -> None:
        for recorded in ({'status': 404}, {'opens': False, 'shows': False}):
            self.assertEqual(with_page_promises({'nobody /watch/x': recorded}), {'nobody /watch/x': {'shows': False}})

    def test_visible_video_must_stay_visible(self) -> None:
        recorded = {'a guest /shared/x': {'opens': True, 'shows': True}}
        self.assertEqual(with_page_promises(recorded), recorded)


if __name__ == '__main__':
    unittest.main()
