"""Tests whether Deno runs a script, which YouTube needs.

Exit status: 1 if Deno failed, 128 plus the signal if Deno was killed.
"""
import os
import subprocess
import sys
import sysconfig
from typing import NoReturn

# yt-dlp runs Deno with these options. The last one reads the script from the standard input.
DENO_ARGS: list[str] = ['run', '--ext=js', '--no-code-cache', '--no-prompt', '--no-remote', '--no-lock', '--node-modules-dir=none',
                        '--no-config', '--no-npm', '--cached-only', '-']
DENO_FAILED: int = 1
SIGNAL_STATUS: int = 128


def check_deno() -> None:
    deno = os.path.join(sysconfig.get_path('scripts'), 'deno')
    try:
        done = subprocess.run([deno, *DENO_ARGS], input='console.log(6 * 7)', capture_output=True, text=True, timeout=120,
                              check=False, env={**os.environ, 'DENO_NO_UPDATE_CHECK': '1', 'NO_COLOR': '1'})
    except (OSError, subprocess.TimeoutExpired) as error:
        fail(DENO_FAILED, f'Deno did not run: {error}')
    if done.returncode < 0:
        fail(SIGNAL_STATUS - done.returncode, f'Deno was killed by signal {-done.returncode}')
    # yt-dlp also takes any error output for a failure.
    if done.returncode or done.stderr or done.stdout.strip() != '42':
        fail(DENO_FAILED, f'Deno did not run a script: {" ".join(done.stderr.split())[:400] or "wrong result"}')


def fail(status: int, message: str) -> NoReturn:
    print(message, file=sys.stderr)
    sys.exit(status)


check_deno()
