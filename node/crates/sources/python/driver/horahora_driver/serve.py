"""Keeps yt-dlp loaded, and forks for each run."""
import contextlib
import gc
import os
import select
import signal
import socket
import sys
import threading
import tokenize
from collections.abc import Iterator

import yt_dlp  # type: ignore[import-untyped]

from . import PATTERNS
from .order import Order


def preload() -> Iterator[bool]:
    """Prepares, in small steps, what runs have in common: the patterns for `-f` and for the links of all sites."""
    list(tokenize.generate_tokens(iter(['b\n']).__next__))
    for number, extractor in enumerate(yt_dlp.extractor.gen_extractor_classes()):
        # A run reports the error if it needs this extractor.
        with contextlib.suppress(Exception):
            extractor.suitable('https://site.invalid/')
        if number % 50 == 0:
            yield True
    PATTERNS.save()


def serve() -> Order:
    """Forks for each run, so that yt-dlp is loaded only once. Returns only in the child process.

    Standard input is a socket. Each byte on it comes with two file descriptors: a socket for the job and its dialog, and a pipe for the
    error output. A job starts with its length as 8 hexadecimal digits. Its parts follow, each with a zero byte at the end: "1" if sites
    can lead to this computer, the working folder, and the arguments.
    """
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    runs = socket.socket(fileno=0)
    loading = preload()
    is_loading = next(loading)
    while True:
        if is_loading and not select.select([runs], [], [], 0)[0]:
            # Use the time while no run is requested.
            is_loading = next(loading, False)
            continue
        byte, ends, _, _ = socket.recv_fds(runs, 1, 2)
        if not byte:
            os._exit(0)
        gc.freeze()
        if os.fork() == 0:
            runs.detach()
            return begin(*ends)
        for end in ends:
            os.close(end)


def begin(dialog: int, complaints: int) -> Order:
    """Turns this process into a run, and returns its order."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    os.setsid()
    for end, number in (dialog, 0), (dialog, 1), (complaints, 2):
        os.dup2(end, number)
    os.close(dialog)
    os.close(complaints)
    threading.Thread(target=end_with_dialog, daemon=True).start()
    length = int(sys.stdin.buffer.read(8), 16)
    inside, folder, *args = map(os.fsdecode, sys.stdin.buffer.read(length).split(b'\0')[:-1])
    os.chdir(folder)
    return Order.parse(args, bool(inside))


def end_with_dialog() -> None:
    """Ends the run and its child processes when the node closes the connection."""
    dialog = select.poll()
    dialog.register(0, select.POLLRDHUP)
    dialog.poll()
    os.killpg(0, signal.SIGKILL)
