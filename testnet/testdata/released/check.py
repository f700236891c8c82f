"""Checks that a program can use the data of an earlier release, and that it answers like that release.

check.py RELEASE PROGRAM TOOLS [OLD]   prints all differences. RELEASE is a folder next to this file. TOOLS is a folder with installed tools,
                                       as `horahora tools` creates it. OLD is the released program: with it, the last part of the check runs
                                       one node of each version.
check.py RELEASE PROGRAM TOOLS --write writes the expected answers of a new release.
"""

import json
import os
import sys
from collections.abc import Sequence
from typing import Any

from answers import ask_all, media, meet
from compare import common, compare, kept, with_allowed_changes
from nodes import Check, Node, be_alone, until
from surface import commands, compare_surface, description, metrics, protocol_sources, public_items, routes, settings
from usage import bring_back, bring_back_by_words, continue_export, frames, work_together

SETTLE_S = 60


def compare_answers(check: Check, nodes: Sequence[Node]) -> int:
    """Compares all answers and media files with the expected ones, and returns their number. Requests with differences are repeated for a while,
    because nodes still exchange data after a start."""
    expected = with_allowed_changes(json.loads(check.read('expected.json')))
    asked = {node.name: ask_all(node) for node in nodes}

    def differences() -> list[str]:
        found: list[str] = []
        for node, all_asked in asked.items():
            for name, want in expected[node]['api'].items():
                before = len(found)
                compare({name: want}, all_asked.found, node, found.append)
                if len(found) > before:
                    all_asked.again(name)
        return found

    if not until(lambda: not differences(), SETTLE_S):
        check.differences += differences()
    for node in nodes:
        compare(expected[node.name]['media'], media(node), f'{node.name} media', check.differs)
    return sum(len(part) for node in expected.values() for part in node.values())


def verify(check: Check, program: str, old: str | None = None) -> int:
    one, other = meet(check, program)
    answers = compare_answers(check, (one, other))
    compare_surface(check, program, one)
    played = frames(check, one, 'niconico:sm9')
    if played <= 100:
        check.differs(f'niconico:sm9 plays {played} frames')
    bring_back_by_words(check, program, other)
    done = check.run(program, '--data-dir', one.data, '--api', one.base, 'verify')
    if done.returncode:
        check.differs('archived data is damaged: ' + done.stdout)
    one.stop()
    other.stop()
    bring_back(check, program)
    # These nodes encode videos, so they use the real time: the sandbox of ffmpeg blocks faketime.
    one = check.start(old or program, 'a')
    other = check.start(program, 'b', [one.address])
    work_together(check, one, other)
    if 'exported' in check.made:
        continue_export(check, program, one)
    return answers


def write(check: Check, program: str) -> None:
    """Writes the expected answers: those that stay the same in two runs of the released program, with three rounds of requests each."""
    expected: Any = None
    for _ in range(2):
        nodes = meet(check, program)
        for _ in range(3):
            found = {node.name: {'api': kept(ask_all(node).found), 'media': media(node)} for node in nodes}
            expected = common(expected, found) if expected else found
        surface = {'openapi': description(nodes[0]), 'metrics': metrics(nodes[0]), 'routes': routes(nodes[0])}
        for node in nodes:
            node.stop()
    surface |= {'commands': commands(check, program), 'config-keys': settings(check, program), 'protocol': public_items(protocol_sources())}
    for name, content in {'expected': expected, **{f'surface/{name}': part for name, part in surface.items()}}.items():
        with open(f'{check.release}/{name}.json', 'w', encoding='utf-8') as file:
            json.dump(content, file, ensure_ascii=False, indent=1)
            file.write('\n')


def main() -> None:
    to_write = '--write' in sys.argv
    paths = [os.path.abspath(path) for path in sys.argv[1:] if path != '--write']
    if not 3 <= len(paths) <= 4:
        sys.exit(__doc__)
    be_alone()
    release, program, tools, *old = paths
    check = Check(release, tools)
    try:
        if to_write:
            write(check, program)
            return
        answers = verify(check, program, *old)
    finally:
        check.end()
    print(*check.differences, f'{answers} answers and files, {len(check.differences)} differences', sep='\n')
    sys.exit(bool(check.differences))


if __name__ == '__main__':
    main()
