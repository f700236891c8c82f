"""Calls each command, option and variable of the baseline. The program must accept them, but its help need not list them."""

import functools
import json
import re
from collections.abc import Callable
from typing import Any

from compare import Differs
from nodes import Check, environment

# Receives arguments. Returns the help for them, or None if the program refuses them.
Parse = Callable[..., str | None]

NODE_ID = '12D3KooWSV43NoJrdJQgqiJNxWxQNNpQSuxWTxecLxtvFqd6zdVH'
# Each released option and argument accepts at least one of these.
SAMPLE_VALUES = (
    *'1 true yes 720 127.0.0.1:1 /ip4/127.0.0.1/tcp/1 http://127.0.0.1:1 01:00-02:00 2020-01-01 1d niconico:sm9 niconico/1'.split(),
    *'a.example member viewer bash safe never info s3://a/b 127.0.0.1 1GB'.split(),
    '2 tag:a',
    NODE_ID,
    f'/ip4/127.0.0.1/tcp/1/p2p/{NODE_ID}',
)
INVALID_UTF_8 = '\udcff'


def required_arguments(help_text: str) -> list[str]:
    usage = ''.join(re.findall(r'Usage: (.*)', help_text)[:1])
    return re.findall(r'<[^>]+>(?:\.\.\.)?', re.sub(r'\[[^\]]*\]', '', usage))


def compare_options(released: dict[str, Any], parse: Parse, at: str, differs: Differs) -> None:
    options = released['options']
    # One call for all simple options saves time. --help and --version would end the parsing before the others.
    simple = [option for option in released['options'] if option not in ('--help', '--version', *released['values'])]
    accepted = simple if parse(*(f'{option}=1' if options[option] else option for option in simple)) else []
    for option, value_name in options.items():
        if option in (*accepted, '--help'):
            continue
        if option in released['values']:
            if refused := [value for value in released['values'][option] if not parse(f'{option}={value}')]:
                differs(f'{at} {option} refuses the values {refused}')
        elif value_name:
            if not any(parse(f'{option}={value}') for value in SAMPLE_VALUES):
                differs(f'{at} {option} is refused with a value')
        elif not parse(option):
            differs(f'{at} {option} is refused without a value')


def compare_arguments(released: dict[str, Any], parse: Parse, at: str, differs: Differs) -> None:
    if refused := [sample for sample in released['actions'] if not parse(sample)]:
        differs(f'{at} the values {refused} are refused')
    values: list[str] = []
    for name in released['args']:
        value = next((sample for sample in (*released['actions'], *SAMPLE_VALUES) if parse(*values, sample)), None)
        if value is None:
            differs(f'{at} the argument {name} is refused')
            break
        values.append(value)
    required = required_arguments(parse() or '')
    if len(required) > len(released['needed']):
        differs(f'{at} now needs {required}')


def compare_commands(commands: dict[str, Any], parse: Parse, differs: Differs) -> None:
    for command, released in commands.items():
        words, at = command.split(), f'horahora {command}:'
        # A parent with a free argument would accept the name of a removed command as that argument.
        if words and parse(*words) in (None, parse(*words[:-1], 'no-such-command')):
            differs(f'{at} the command is refused')
            continue
        compare_options(released, functools.partial(parse, *words), at, differs)
        compare_arguments(released, functools.partial(parse, *words), at, differs)


def compare_command_line(check: Check, program: str) -> None:
    commands = json.loads(check.read('surface/commands.json'))
    variables = environment() | {'HORAHORA_DATA_DIR': check.new_folder('commands'), 'HORAHORA_API': check.proxy}

    @functools.cache
    def parse(*arguments: str) -> str | None:
        # With --help, the program parses the arguments and runs nothing. An option may take the first --help as its value.
        result = check.run(program, *arguments, '--help', '--help', env=variables, input='', timeout=60)
        return None if result.returncode else result.stdout

    def show_config(changed: dict[str, str]) -> tuple[int, str, str]:
        result = check.run(program, 'config', 'show', env=variables | changed, errors='replace', cwd=check.folder, timeout=60)
        return result.returncode, result.stdout, result.stderr

    compare_commands(commands, parse, check.differs)
    default = show_config({})
    if default != show_config({'HORAHORA_NO_SUCH_VARIABLE': '7'}):
        check.differs('could not check the variables: an unknown one also changes the output of `config show`')
    for name in sorted({name for released in commands.values() for name in released['env']}):
        # An error also proves that the program reads the variable.
        if all(show_config({name: value}) == default for value in (INVALID_UTF_8, '', '7')):
            check.differs(f'the variable {name} is no longer read')
