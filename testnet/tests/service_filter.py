"""Runs a program with the system call filter of a systemd unit, without a running systemd.

usage: service_filter.py UNIT PROGRAM [ARGUMENT…]
"""
import errno
import os
import subprocess
import sys

import seccomp


def values(unit: str, key: str) -> list[str]:
    return [word for line in unit.splitlines() if line.startswith(f'{key}=') for word in line.split('=', 1)[1].split()]


def groups() -> dict[str, list[str]]:
    listing = subprocess.run(['systemd-analyze', 'syscall-filter'], capture_output=True, text=True, check=True).stdout
    blocks = ([line.strip() for line in block.splitlines() if '#' not in line] for block in listing.split('\n\n'))
    return {lines[0]: lines[1:] for lines in blocks if lines}


def calls(names: list[str], known: dict[str, list[str]]) -> set[str]:
    return {call for name in names for call in (calls(known[name], known) if name.startswith('@') else [name])}


with open(sys.argv[1], encoding='utf-8') as file:
    text: str = file.read()
errors: list[str] = values(text, 'SystemCallErrorNumber')
rules = seccomp.SyscallFilter(seccomp.ERRNO(getattr(errno, errors[0])) if errors else seccomp.KILL_PROCESS)
for allowed in calls(values(text, 'SystemCallFilter'), groups()):
    # Calls of other processors have no number, or a negative one.
    if seccomp.resolve_syscall(seccomp.Arch.NATIVE, allowed) >= 0:
        rules.add_rule(seccomp.ALLOW, allowed)
rules.load()
os.execv(sys.argv[2], sys.argv[2:])
