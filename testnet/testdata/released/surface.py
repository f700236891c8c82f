"""Compares the other interfaces that people and programs use: commands, options, settings, metrics, routes and the description of the API."""

import glob
import json
import os
import re
import shutil
import tomllib

from compare import compare, kind

METHODS = ('get', 'post', 'put', 'delete', 'patch', 'head', 'options')


def commands(check, binary):
    """Reads the subcommands, options and arguments of all commands from their --help."""
    plain = {key: value for key, value in os.environ.items() if not key.startswith('HORAHORA_')}
    found, todo = {}, [()]
    while todo:
        command = todo.pop(0)
        text = check.run(binary, *command, '--help', env={**plain, 'COLUMNS': '200'}).stdout
        inner = re.search(r'\nCommands:\n(.*?)(\n\n|$)', text, re.S)
        inner = [name for name in re.findall(r'^  ([a-z][\w-]*)(?: |$)', inner[1], re.M) if name != 'help'] if inner else []
        usage = re.sub(r'\[[^\]]*\]', '', re.search(r'Usage: (.*)', text)[1])
        found[' '.join(command)] = {
            'commands': inner,
            'options': dict(re.findall(r'^ +(?:-\w, )?(--[\w-]+)(?:[ =]\[?(<[^>]*>(?:\.\.\.)?))?', text, re.M)),
            'values': values(text),
            'needed': re.findall(r'(?<!\[)<[A-Z_]+>(?:\.\.\.)?', usage),
            'args': re.findall(r'^  ([<\[][A-Z_]+[>\]])', text, re.M),
            'env': sorted(set(re.findall(r'\[env: (\w+)', text))),
        }
        todo += [(*command, name) for name in inner]
    return found


def values(text):
    """The allowed values of options that have a list of them."""
    found = {}
    for block in re.split(r'\n(?= +(?:-\w, )?--)', text):
        option, inline = re.match(r' +(?:-\w, )?(--[\w-]+)', block), re.search(r'\[possible values: ([^\]]*)\]', block)
        possible = re.findall(r'^ +- (\w+):', block, re.M) or (inline[1].split(', ') if inline else [])
        if option and possible:
            found[option[1]] = possible
    return found


def compare_commands(check, binary):
    new = commands(check, binary)
    for name, old in json.loads(check.read('surface/commands.json')).items():
        now, differs = new.get(name), lambda what, name=name: check.differs(f'horahora {name}: {what}')
        if not now:
            differs('is gone')
            continue
        for part in ('commands', 'args', 'env'):
            if gone := set(old[part]) - set(now[part]):
                differs(f'{part} lack {sorted(gone)}')
        for option, value in old['options'].items():
            if option not in now['options']:
                differs(f'{option} is gone')
            elif bool(value) != bool(now['options'][option]):
                differs(f'{option} takes {now["options"][option] or "nothing"}, took {value or "nothing"}')
        for option, possible in old['values'].items():
            if gone := set(possible) - set(now['values'].get(option, possible)):
                differs(f'{option} lacks the values {sorted(gone)}')
        if len(now['needed']) > len(old['needed']):
            differs(f'now needs {now["needed"]}')


def settings(check, binary):
    """The settings in the default `config.toml`, and their types."""
    text = check.run(binary, 'config', 'default', '--data-dir', check.new_folder('none')).stdout
    lines = [line[2:] for line in text.split('\n') if re.match(r'# (\w+ = |\[)', line)]
    read = tomllib.loads('\n'.join(lines))
    found = {key: kind(value) for key, value in read.items() if key != 'sites'}
    return found | {f'sites.*.{key}': kind(value) for site in read.get('sites', {}).values() for key, value in site.items()}


def compare_settings(check, binary):
    folder = check.new_folder('settings')
    shutil.copy(f'{check.release}/surface/config.toml', folder)
    done = check.run(binary, '--data-dir', folder, 'config', 'check')
    if done.returncode:
        check.differs('a config.toml with every key of the release is refused: ' + done.stdout + done.stderr)
    compare(json.loads(check.read('surface/config-keys.json')), settings(check, binary), 'config.toml', check.differs)


def metrics(node):
    text = node.send('GET', '/metrics', who=node.token)[1].decode()
    return dict(re.findall(r'^# TYPE (\S+) (\S+)', text, re.M))


def methods(node, path):
    """The methods that a path accepts. The answer to TRACE, which no path accepts, lists them."""
    status, _, headers = node.send('TRACE', re.sub(r'\{[^}]*\}', 'x', path), who=node.token)
    return sorted(re.split(r', ?', headers.get('allow', ''))) if status == 405 else []


def routes(node):
    """The routes in the source code of this repository, with their methods."""
    source, found = os.path.dirname(os.path.abspath(__file__)) + '/../../../node', {}
    for file in glob.glob(f'{source}/**/*.rs', recursive=True):
        with open(file, encoding='utf-8') as text:
            found |= {path: methods(node, path) for path in re.findall(r'\.route\(\s*"([^"]+)"', text.read())}
    return {path: taken for path, taken in found.items() if taken}


def compare_routes(node, old, differs):
    for path, taken in old.items():
        if gone := set(taken) - set(methods(node, path)):
            differs(f'the route {path} no longer accepts {sorted(gone)}')


def form(document, schema, depth=0):
    """Converts a schema of the API's description to types and fields. References are resolved."""
    while isinstance(schema, dict) and '$ref' in schema:
        schema = document['components']['schemas'][schema['$ref'].rsplit('/', 1)[1]]
    if not isinstance(schema, dict) or depth > 8:
        return {'type': ['any']}
    types = schema.get('type', 'any')
    found = {'type': types if isinstance(types, list) else [types]}
    if 'enum' in schema or 'const' in schema:
        found['enum'] = schema.get('enum') or [schema['const']]
    if 'properties' in schema:
        found['fields'] = {name: form(document, field, depth + 1) for name, field in schema['properties'].items()}
        found['required'] = schema.get('required', [])
    if 'items' in schema:
        found['items'] = form(document, schema['items'], depth + 1)
    return found


def compare_forms(old, new, at, is_sent, differs):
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


def compare_descriptions(old, new, differs):
    """Two descriptions of the API (OpenAPI)."""

    def bodies(document, body):
        return {kind: form(document, content.get('schema', {})) for kind, content in (body or {}).get('content', {}).items()}

    def both(one, other, at, is_sent):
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


def description(node):
    return json.loads(node.send('GET', '/api/v1/openapi.json', who=node.token)[1])


def compare_surface(check, binary, node):
    compare_commands(check, binary)
    compare_settings(check, binary)
    compare(json.loads(check.read('surface/metrics.json')), metrics(node), '/metrics', check.differs)
    compare_routes(node, json.loads(check.read('surface/routes.json')), check.differs)
    compare_descriptions(json.loads(check.read('surface/openapi.json')), description(node), check.differs)
