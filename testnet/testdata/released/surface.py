"""Compares the interface of the baseline: commands, options, metrics, routes and the description of the API. Also opens the `config.toml` of
any release."""

import json
import os
import re
import tomllib
from pathlib import Path
from typing import Any

from command_line import compare_command_line, required_arguments
from compare import Differs, compare
from nodes import Check, Node
from removed import Change, changes_at, present_name

METHODS = ('get', 'post', 'put', 'delete', 'patch', 'head', 'options')
# The routes that are promised although the description of the API lacks them.
OTHER_ROUTES = """/watch/{video} /embed/{video} /shared/{link} /lists/{list} /creators/{site}/{id} /groups/ticket /groups/follow
    /groups/{group}/progress /feeds/search.atom /blobs/{cid} /ipfs/{cid} /metrics""".split()
# The baseline had no safe default for these fields.
MAY_BE_REQUIRED = {'POST /api/v1/groups body': {'private'}}
# The baseline returned null here, although its description allows only strings.
MAY_BE_NULL = {'GET /api/v1/approvals 200.categories[].name'}


def commands(check: Check, binary: str) -> dict[str, Any]:
    """Reads the subcommands, options and arguments of all commands from their --help, to record a release."""
    plain = {key: value for key, value in os.environ.items() if not key.startswith('HORAHORA_')}

    def help_of(*command: str) -> str:
        return str(check.run(binary, *command, '--help', env={**plain, 'COLUMNS': '200'}).stdout)

    found: dict[str, Any] = {}
    todo: list[tuple[str, ...]] = [()]
    while todo:
        command = todo.pop(0)
        # The program's own help is only an overview. Without a command, the program takes the options of `run`.
        text = help_of(*(command or ('run',)))
        section = re.search(r'\nCommands:\n(.*?)(\n\n|$)', text, re.DOTALL)
        listing = help_of() if not command else section[1] if section else ''
        rows = re.findall(r'^  ([a-z][\w-]*(?:, [a-z][\w-]*)*)(?: |$)', listing, re.MULTILINE)
        inner = [name for row in rows for name in row.split(', ') if name != 'help']
        found[' '.join(command)] = {
            'options': dict(re.findall(r'^ +(?:-\w, )?(--[\w-]+)(?:[ =]\[?(<[^>]*>(?:\.\.\.)?))?', text, re.MULTILINE)),
            'values': values(text),
            'actions': re.findall(r'^ +- ([\w-]+):', text.partition('\nOptions:')[0], re.MULTILINE) if '[ACTION]' in text else [],
            'needed': required_arguments(text),
            'args': re.findall(r'^  ([<\[][A-Z_]+[>\]])', text, re.MULTILINE),
            'env': sorted(set(re.findall(r'\[env: (\w+)', text))),
        }
        todo += [(*command, name) for name in inner]
    return found


def values(text: str) -> dict[str, list[str]]:
    """The allowed values of options that have a list of them."""
    found = {}
    for block in re.split(r'\n(?= +(?:-\w, )?--)', text):
        option, inline = re.match(r' +(?:-\w, )?(--[\w-]+)', block), re.search(r'\[possible values: ([^\]]*)\]', block)
        possible = re.findall(r'^ +- ([\w-]+)(?::|$)', block, re.MULTILINE) or (inline[1].split(', ') if inline else [])
        if option and possible:
            found[option[1]] = possible
    return found


def compare_settings(check: Check, binary: str) -> None:
    """Each key in the release's files must keep its effect, under its old name or its new one."""
    folder, changes = check.new_folder('settings'), changes_at('/api/v1/settings')
    for file in Path(check.release).glob('surface/config*.toml'):
        text = file.read_text('utf-8')
        Path(folder, 'config.toml').write_text(text, 'utf-8')
        checked, shown = (check.run(binary, '--data-dir', folder, '--api', check.proxy, 'config', action) for action in ('check', 'show'))
        if checked.returncode:
            check.differs(f'the keys of the release in {file.name} are refused: {checked.stdout}{checked.stderr}')
            continue
        effective = {*re.findall(r'^(\w+) = ', shown.stdout, re.MULTILINE), 'sites', None}
        if lost := [key for key, value in tomllib.loads(text).items() if value and not {key, present_name(changes, '.key', key)} & effective]:
            check.differs(f'the keys {lost} in {file.name} have no effect')


def metrics(node: Node) -> dict[str, str]:
    text = node.send('GET', '/metrics', who=node.token)[1].decode()
    return dict(re.findall(r'^# TYPE (\S+) (\S+)', text, re.MULTILINE))


def methods(node: Node, path: str) -> list[str]:
    """The methods that a path accepts. The answer to TRACE, which no path accepts, lists them."""
    status, _, headers = node.send('TRACE', re.sub(r'\{[^}]*\}', 'x', path), who=node.token)
    return sorted(re.split(r', ?', headers.get('allow', ''))) if status == 405 else []


def routes(node: Node) -> dict[str, list[str]]:
    described = {path: sorted(method.upper() for method in item if method in METHODS) for path, item in description(node)['paths'].items()}
    return {path: ['GET'] for path in OTHER_ROUTES} | described


def compare_routes(node: Node, old: Any, differs: Differs) -> None:
    for path, taken in old.items():
        if gone := set(taken) - set(methods(node, path)):
            differs(f'the route {path} no longer accepts {sorted(gone)}')


def form(document: Any, schema: Any, depth: int = 0) -> dict[str, Any]:
    """Converts a schema of the API's description to types and fields. References are resolved."""
    while isinstance(schema, dict) and '$ref' in schema:
        schema = document['components']['schemas'][schema['$ref'].rsplit('/', 1)[1]]
    if not isinstance(schema, dict) or depth > 8:
        return {'type': ['any']}
    types = schema.get('type', 'any')
    found: dict[str, Any] = {'type': types if isinstance(types, list) else [types]}
    if 'enum' in schema or 'const' in schema:
        found['enum'] = schema.get('enum') or [schema['const']]
    if 'properties' in schema:
        found['fields'] = {name: form(document, field, depth + 1) for name, field in schema['properties'].items()}
        found['required'] = schema.get('required', [])
    if 'items' in schema:
        found['items'] = form(document, schema['items'], depth + 1)
    return found


def revised_form(old: dict[str, Any], changes: list[Change], position: str = '') -> dict[str, Any]:
    """The form without the removed fields, and with the present names."""
    found = dict(old)
    if 'fields' in old:
        names = {field: present_name(changes, f'{position}.{field}') for field in old['fields']}
        found['fields'] = {name: revised_form(old['fields'][field], changes, f'{position}.{field}') for field, name in names.items() if name}
        found['required'] = [names[field] for field in old['required'] if names.get(field)]
    if 'items' in old:
        found['items'] = revised_form(old['items'], changes, position)
    return found


def compare_forms(old: Any, new: Any, at: str, is_sent: bool, differs: Differs) -> None:
    """Compares two schemas. Clients send this data if `is_sent`: then new versions may accept more. Otherwise clients read it: then new versions
    may not add types or omit fields."""
    wide, narrow = (new, old) if is_sent else (old, new)
    if not set(wide['type']) >= set(narrow['type']) and at not in MAY_BE_NULL:
        differs(f'{at}: type {new["type"]}, was {old["type"]}')
    if is_sent and 'enum' in new and set(old.get('enum', [])) - set(new['enum']):
        differs(f'{at}: values are gone')
    for name, field in old.get('fields', {}).items():
        if name in new.get('fields', {}):
            compare_forms(field, new['fields'][name], f'{at}.{name}', is_sent, differs)
        else:
            differs(f'{at}.{name} is gone')
    required, was_required = set(new.get('required', [])), {*old.get('required', []), *MAY_BE_REQUIRED.get(at, ())}
    if is_sent and required - was_required:
        differs(f'{at}: now needs {sorted(required - was_required)}')
    if not is_sent and was_required - required:
        differs(f'{at}: no longer always present: {sorted(was_required - required)}')
    if 'items' in old:
        compare_forms(old['items'], new.get('items', {'type': ['any']}), at + '[]', is_sent, differs)


def compare_descriptions(old: Any, new: Any, differs: Differs) -> None:
    """Two descriptions of the API (OpenAPI)."""

    def bodies(document: Any, body: Any) -> dict[str, Any]:
        return {kind: form(document, content.get('schema', {})) for kind, content in (body or {}).get('content', {}).items()}

    def both(one: Any, other: Any, at: str, is_sent: bool) -> None:
        before, after = bodies(old, one), bodies(new, other)
        for kind_of, schema in before.items():
            if kind_of in after:
                compare_forms(revised_form(schema, changes_at(at.split()[1])), after[kind_of], at, is_sent, differs)
            else:
                differs(f'{at}: no longer has the type {kind_of}')

    for path, of_path in old['paths'].items():
        for method in set(of_path) & set(METHODS):
            at, before, after = f'{method.upper()} {path}', of_path[method], new['paths'].get(path, {}).get(method)
            if not after:
                differs(f'the description lacks {at}')
                continue
            parameters = [{(one['name'], one['in']): one for one in of.get('parameters', [])} for of in (before, after)]
            for key, one in parameters[0].items():
                if key in parameters[1]:
                    forms = form(old, one.get('schema', {})), form(new, parameters[1][key].get('schema', {}))
                    compare_forms(*forms, f'{at} ?{key[0]}', True, differs)
                else:
                    differs(f'{at} lacks the parameter {key[0]}')
            needed = [key[0] for key, one in parameters[1].items() if one.get('required') and key not in parameters[0]]
            if needed:
                differs(f'{at} now needs {needed}')
            both(before.get('requestBody'), after.get('requestBody'), f'{at} body', True)
            for code, answer in before.get('responses', {}).items():
                if code.startswith('2') and code not in after.get('responses', {}):
                    differs(f'{at} lacks the answer {code}')
                elif code.startswith('2'):
                    both(answer, after['responses'][code], f'{at} {code}', False)


def description(node: Node) -> Any:
    return json.loads(node.send('GET', '/api/v1/openapi.json', who=node.token)[1])


def compare_surface(check: Check, binary: str, node: Node) -> None:
    compare_command_line(check, binary)
    compare(json.loads(check.read('surface/metrics.json')), metrics(node), '/metrics', check.differs)
    compare_routes(node, json.loads(check.read('surface/routes.json')), check.differs)
    compare_descriptions(json.loads(check.read('surface/openapi.json')), description(node), check.differs)
