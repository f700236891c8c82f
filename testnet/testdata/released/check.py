"""Checks that a program can use the data of an earlier release, and that it answers like that release. For the newest release, the
baseline, it also compares the interface.

check.py RELEASE PROGRAM TOOLS         prints all differences. Every node runs PROGRAM. RELEASE is a folder next to this file. TOOLS is a folder
                                       with installed tools, as `horahora tools` creates it.
check.py RELEASE PROGRAM TOOLS OLD     checks only a group of two versions: one node of each pair runs OLD, the baseline's program.
check.py RELEASE PROGRAM TOOLS --write writes the expected answers of a new release.
"""

import filecmp
import json
import os
import sys
from collections.abc import Sequence
from typing import Any

from answers import PEOPLE, ask_all, media, meet
from community import verify_community, verify_rebuilt_community
from compare import common, compare, kept
from homes import compare_audiences, continue_homes, rebuild_home, restore_from_carried_folder, restore_from_friend, verify_homes
from nodes import Check, Node, be_alone, quote, until
from promises import VISITOR_DETAILS, has_rating, promised, with_hidden
from surface import commands, compare_settings, compare_surface, description, metrics, routes
from usage import (
    bring_back,
    bring_back_by_words,
    compare_ordinary_files,
    continue_export,
    convert_storage,
    find_video_in_place,
    follow_and_join,
    frames,
    play_webm,
    work_together,
)

SETTLE_S = 60


def compare_answers(check: Check, nodes: Sequence[Node]) -> int:
    """Compares all answers and media files with the expected ones, and returns their number. Requests with differences are repeated for a while,
    because nodes still exchange data after a start."""
    recorded, expected, asked = json.loads(check.read('expected.json')), {}, {}
    for node in nodes:
        promises = promised(recorded[node.name])
        ratings = has_rating(promises['api'])
        asked[node.name] = ask_all(node, [video for video, is_known in ratings.items() if is_known])
        refused = (video for video in ratings if asked[node.name].found.get(VISITOR_DETAILS + quote(video), {}).get('status') == 404)
        expected[node.name] = with_hidden(promises, (video for video in refused if not ratings[video]))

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


def verify(check: Check, program: str) -> int:
    one, other = meet(check, program)
    answers = compare_answers(check, (one, other))
    if 'seen_by' in check.made:
        for node, users in ((one, PEOPLE['a']), (other, (*PEOPLE['b'], 'kame'))):
            compare_audiences(node, users, check.made['seen_by'], check.made['titles'])
    compare_settings(check, program)
    if check.made.get('baseline'):
        compare_surface(check, program, one)
    played = frames(one, 'niconico:sm9')
    if played <= 100:
        check.differs(f'niconico:sm9 plays {played} frames')
    bring_back_by_words(check, program, other)
    done = check.run(program, '--data-dir', one.data, '--api', one.base, 'doctor', '--verify')
    if done.returncode:
        check.differs('archived data is damaged: ' + done.stdout)
    if 'ticket' in check.made:
        follow_and_join(check, program)
    one.stop()
    other.stop()
    bring_back(check, program)
    if 'in_place' in check.made:
        find_video_in_place(check, program)
    if 'homes' in check.made:
        verify_homes(check, program)
        restore_from_friend(check, program)
        restore_from_carried_folder(check, program)
    if 'community' in check.made:
        rebuild_home(check, program)
        verify_rebuilt_community(check, program)
    verify_group(check, program, program)
    return answers


def verify_group(check: Check, program: str, peer_program: str) -> None:
    # These nodes encode videos, so they use the real time: the sandbox of ffmpeg blocks faketime.
    one = check.start(peer_program, 'a')
    other = check.start(program, 'b', [one.address])
    work_together(check, one, other)
    for node in (one, other) if program == peer_program else (other,):
        if 'files' in check.made:
            compare_ordinary_files(check, node)
        else:
            convert_storage(check, node)
    if 'exported' in check.made:
        continue_export(check, program, one)
    if 'webm' in check.made:
        play_webm(check, one)
        play_webm(check, other)
    one.stop()
    other.stop()
    if 'homes' in check.made:
        continue_homes(check, program, peer_program)
    if 'community' in check.made:
        verify_community(check, program, peer_program)


def write(check: Check, program: str) -> None:
    """Writes the expected answers: those that stay the same in two runs of the released program, with three rounds of requests each."""
    expected: Any = None
    for _ in range(2):
        nodes = meet(check, program)
        asked = {node: ask_all(node) for node in nodes}
        for _ in range(3):
            for all_asked in asked.values():
                for name in all_asked.asks:
                    all_asked.again(name)
            found = {node.name: {'api': kept(asked[node].found), 'media': media(node)} for node in nodes}
            expected = common(expected, found) if expected else found
        surface = {'openapi': description(nodes[0]), 'metrics': metrics(nodes[0]), 'routes': routes(nodes[0])}
        for node in nodes:
            node.stop()
    surface['commands'] = commands(check, program)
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
    if old and filecmp.cmp(program, old[0], shallow=False):
        sys.exit(f'cannot check a group of two versions: {old[0]} is the new program. build.sh builds the released one')
    check = Check(release, tools)
    try:
        if old and not check.made.get('baseline'):
            sys.exit('cannot check a group of two versions: only the newest release works in one group with this version')
        if to_write:
            write(check, program)
            return
        if old:
            verify_group(check, program, old[0])
            checked = 'a group of two versions'
        else:
            checked = f'{verify(check, program)} answers and files, a group of two upgraded nodes'
    finally:
        check.end()
    print(*check.differences, f'{checked}: {len(check.differences)} differences', sep='\n')
    sys.exit(bool(check.differences))


if __name__ == '__main__':
    main()
