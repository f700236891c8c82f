"""Tests which changes of commands and pages the check allows. No node runs."""

import json
import tomllib
import unittest
from typing import Any

from command_line import compare_commands
from pages import promised_methods, with_page_promises
from test_compare import RELEASES

COMMAND: dict[str, Any] = {
    'aliases': ['ls'],
    'options': {'--all': '', '--limit': '<N>', '--sort': '<ORDER>'},
    'other_names': {'-a': ''},
    'values': {'--sort': ['new', 'old']},
    'args': ['[PAGE]'],
    'needed': [],
}
ARGUMENTS = {'list', 'ls', '--all', '-a', '--limit=1', '--sort=new', '--sort=old', '1'}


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
        command = COMMAND | {'samples': ['first', 'last']}
        self.assertEqual(differences(ARGUMENTS | {'first', 'last'}, command=command), [])
        self.assertEqual(len(differences(ARGUMENTS | {'first'}, command=command)), 1)

    def test_argument_that_becomes_required_is_detected(self) -> None:
        self.assertTrue(differences(ARGUMENTS, 'Usage: horahora list <PAGE>'))

    def test_config_file_of_each_release_has_every_key(self) -> None:
        for release in RELEASES:
            config = tomllib.loads((release / 'surface/config.toml').read_text('utf-8'))
            keys = {*config, *(f'sites.*.{key}' for site in config['sites'].values() for key in site)}
            self.assertLessEqual(set(json.loads((release / 'surface/config-keys.json').read_text('utf-8'))), keys)


class Pages(unittest.TestCase):
    def test_forms_may_move(self) -> None:
        self.assertFalse(promised_methods('/watch/{video}/say', ['POST']))
        self.assertFalse(promised_methods('/groups/{group}/leave', ['GET', 'POST']))

    def test_addresses_of_pages_must_stay(self) -> None:
        for route in ('/settings', '/groups/follow', '/shared/{key}'):
            self.assertEqual(promised_methods(route, ['GET', 'POST']), {'GET'}, route)

    def test_routes_for_programs_keep_every_method(self) -> None:
        for route in ('/api/v1/settings', '/library/mediafolders', '/search/hints', '/media/{manifest}/download'):
            self.assertEqual(promised_methods(route, ['GET', 'POST']), {'GET', 'POST'}, route)

    def test_refused_video_must_stay_hidden(self) -> None:
        for recorded in ({'status': 404}, {'opens': False, 'shows': False}):
            self.assertEqual(with_page_promises({'nobody /watch/x': recorded}), {'nobody /watch/x': {'shows': False}})

    def test_visible_video_must_stay_visible(self) -> None:
        recorded = {'a guest /shared/x': {'opens': True, 'shows': True}}
        self.assertEqual(with_page_promises(recorded), recorded)


if __name__ == '__main__':
    unittest.main()
