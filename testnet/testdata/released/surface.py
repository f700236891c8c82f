"""Compares the other interfaces that people and programs use: commands, options, settings, metrics, routes, the description of the API
and the public items of the protocol crate."""

import json
import os
import re
import tomllib
from pathlib import Path
from typing import Any

from command_line import compare_command_line, required_arguments
from compare import Differs, compare, kind
from nodes import Check, Node
from pages import PAGE, open_page, promised_methods

METHODS = ('get', 'post', 'put', 'delete', 'patch', 'head', 'options')
REPOSITORY = Path(__file__).resolve().parents[3]


def commands(check: Check, binary: str) -> dict[str, Any]:
    """Reads the subcommands, options and arguments of all commands from their --help, to record a release."""
    plain = {key: value for key, value in os.environ.items() if not key.startswith('HORAHORA_')}

    def help_of(*command: str) -> str:
        return str(check.run(binary, *command, '--help', env={**plain, 'COLUMNS': '200'}).stdout)

    found: dict[str, Any] = {}
    todo: list[tuple[str, ...]] = [()]
    aliases: dict[tuple[str, ...], list[str]] = {}
    while todo:
        command = todo.pop(0)
        # The program's own help is only an overview. Without a command, the program takes the options of `run`.
        text = help_of(*(command or ('run',)))
        section = re.search(r'\nCommands:\n(.*?)(\n\n|$)', text, re.DOTALL)
        listing = help_of() if not command else section[1] if section else ''
        rows = re.findall(r'^  ([a-z][\w-]*(?:, [a-z][\w-]*)*)(?: |$)', listing, re.MULTILINE)
        inner = [name for row in rows for name in row.split(', ') if name != 'help']
        for name, others in re.findall(r'^  ([a-z][\w-]*) .*\[(?:also|alias|aliases): ([^\]]*)\]', text, re.MULTILINE):
            aliases[*command, name] = others.split(', ')
        found[' '.join(command)] = {
            'commands': inner,
            'options': dict(re.findall(r'^ +(?:-\w, )?(--[\w-]+)(?:[ =]\[?(<[^>]*>(?:\.\.\.)?))?', text, re.MULTILINE)),
            'values': values(text),
            'aliases': aliases.get(command, []),
            'other_names': other_names(text),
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
            for name in (option[1], *option_aliases(block)):
                found[name] = possible
    return found


def other_names(text: str) -> dict[str, str]:
    """The short names and aliases of options, each with the name of its value."""
    found: dict[str, str] = {}
    for block in re.split(r'\n(?= +(?:-\w, )?--)', text):
        if option := re.match(r' +(?:(-\w), )?--[\w-]+(?:[ =]\[?(<[^>]*>(?:\.\.\.)?))?', block):
            found |= {name: option[2] or '' for name in (option[1], *option_aliases(block)) if name}
    return found


def option_aliases(block: str) -> list[str]:
    return [name for names in re.findall(r'\[alias(?:es)?: ([^\]]*)\]', block) for name in names.split(', ')]


def settings(check: Check, binary: str) -> dict[str, str]:
    """The settings in the default `config.toml`, and their types."""
    text = check.run(binary, 'config', 'default', '--data-dir', check.new_folder('none')).stdout
    lines = [line[2:] for line in text.split('\n') if re.match(r'# (\w+ = |\[)', line)]
    read = tomllib.loads('\n'.join(lines))
    found = {key: kind(value) for key, value in read.items() if key != 'sites'}
    return found | {f'sites.*.{key}': kind(value) for site in read.get('sites', {}).values() for key, value in site.items()}


def compare_settings(check: Check, binary: str) -> None:
    folder = check.new_folder('settings')

    def refusal(text: str) -> str | None:
        Path(folder, 'config.toml').write_text(text, 'utf-8')
        done = check.run(binary, '--data-dir', folder, 'config', 'check')
        return done.stdout + done.stderr if done.returncode else None

    for name in ('config.toml', *(file.name for file in Path(check.release).glob('surface/config-*.toml'))):
        if (reason := refusal(check.read('surface/' + name))) is not None:
            check.differs(f'the keys of the release in {name} are refused: {reason}')
    # If the program accepts unknown keys, only its template proves that it knows the released ones.
    if None in (refusal('no_such_key = 1'), refusal('[sites."example.org"]\nno_such_key = 1')):
        compare(json.loads(check.read('surface/config-keys.json')), settings(check, binary), 'config.toml', check.differs)


def metrics(node: Node) -> dict[str, str]:
    text = node.send('GET', '/metrics', who=node.token)[1].decode()
    return dict(re.findall(r'^# TYPE (\S+) (\S+)', text, re.MULTILINE))


def methods(node: Node, path: str) -> list[str]:
    """The methods that a path accepts. The answer to TRACE, which no path accepts, lists them."""
    status, _, headers = node.send('TRACE', re.sub(r'\{[^}]*\}', 'x', path), who=node.token)
    return sorted(re.split(r', ?', headers.get('allow', ''))) if status == 405 else []


def routes(node: Node) -> dict[str, list[str]]:
    """The routes in the description of the API and in the source code, with their methods. Apps send their paths without `/jellyfin`."""
    paths = set(description(node)['paths'])
    for file in (REPOSITORY / 'node').rglob('*.rs'):
        paths |= {
            path.removeprefix('/jellyfin')
            for path in re.findall(r'(?:\b(?:get|post|put|delete)\(|Method::\w+,)\s*"(/[^"]*)"', file.read_text('utf-8'))
        }
    return {path: taken for path in sorted(paths) if (taken := methods(node, path))}


def compare_routes(node: Node, old: Any, differs: Differs) -> None:
    for path, taken in old.items():
        gone = promised_methods(path, taken) - set(methods(node, path))
        # A moved page may redirect without a route of its own.
        if gone and not (PAGE.fullmatch(path) and open_page(node, re.sub(r'\{[^}]*\}', 'x', path), node.token)['opens']):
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


def compare_forms(old: Any, new: Any, at: str, is_sent: bool, differs: Differs) -> None:
    """Compares two schemas. Clients send this data if `is_sent`: then new versions may accept more. Otherwise clients read it: then new versions
    may not add types or omit fields."""
    wide, narrow = (new, old) if is_sent else (old, new)
    if not set(wide['type']) >= set(narrow['type']):
        differs(f'{at}: type {new["type"]}, was {old["type"]}')
    if is_sent and 'enum' in new and set(old.get('enum', [])) - set(new['enum']):
        differs(f'{at}: values are gone')
    for name, field in old.get('fields', {}).items():
        if name in new.get('fields', {}):
            compare_forms(field, new['fields'][name], f'{at}.{name}', is_sent, differs)
        else:
            differs(f'{at}.{name} is gone')
    required, was_required = set(new.get('required', [])), set(old.get('required', []))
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
                compare_forms(schema, after[kind_of], at, is_sent, differs)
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


def protocol_sources() -> dict[str, str]:
    """The files of the protocol crate, without their tests."""
    folder = REPOSITORY / 'protocol/src'
    return {str(file.relative_to(folder)): file.read_text('utf-8').split('#[cfg(test)]')[0] for file in folder.rglob('*.rs')}


def public_items(sources: dict[str, str]) -> list[str]:
    """The declarations of public items and fields, each in one line. The names of parameters are left out, because callers do not use them."""
    found = set()
    for file, text in sources.items():
        for item in re.findall(r'^ *(pub (?:const )?fn [^{]*|pub use [^;]*|pub [^\n]*)', text, re.MULTILINE):
            line = re.sub(r'\( |,? \)', lambda bracket: bracket[0].strip(', '), ' '.join(item.split())).rstrip(' {;,')
            if line.startswith('pub use '):
                found |= {f'{file}: pub use {name}' for name in re.findall(r'(\w+)(?=,|\}| \}|$)', line)}
            else:
                name, bracket, parameters = line.partition('(')
                found.add(f'{file}: {name}{bracket}' + re.sub(r'(^|(?<=, ))(mut )?[a-z_]\w*: ', '', parameters))
    return sorted(found)


def compare_protocol(released: list[str], sources: dict[str, str], differs: Differs) -> None:
    """A renamed type counts as the released one if `pub use New as Old` or `pub type Old = New` keeps its old name."""
    code = '\n'.join(sources.values())
    exports = ' '.join(re.findall(r'^pub use [^;]*', code, re.MULTILINE))
    old_names = dict(re.findall(r'(\w+) as (\w+)', exports))
    old_names |= {new: old for old, new in re.findall(r'^pub type (\w+) = (\w+);', code, re.MULTILINE)}

    def with_old_names(item: str) -> str:
        return re.sub(r'\w+', lambda name: old_names.get(name[0], name[0]), item)

    present = set(map(with_old_names, public_items(sources)))
    for item in released:
        if with_old_names(item) not in present:
            differs(f'the protocol crate lacks {item}')


def compare_surface(check: Check, binary: str, node: Node) -> None:
    compare_command_line(check, binary)
    compare_settings(check, binary)
    compare(json.loads(check.read('surface/metrics.json')), metrics(node), '/metrics', check.differs)
    compare_routes(node, json.loads(check.read('surface/routes.json')), check.differs)
    compare_descriptions(json.loads(check.read('surface/openapi.json')), description(node), check.differs)
    compare_protocol(json.loads(check.read('surface/protocol.json')), protocol_sources(), check.differs)
