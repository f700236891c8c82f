"""The dialog with the node. The package describes its lines."""
import json
import os
import sys
import threading

from .values import plain

# Fragments are downloaded in several threads, and a reply does not name its event.
ASKING = threading.Lock()


def say(**event: object) -> None:
    sys.stdout.write(json.dumps(plain(event)) + '\n')
    sys.stdout.flush()


def wait_for_node(**event: object) -> str:
    """Sends an event and returns the node's reply."""
    with ASKING:
        say(**event)
        if not (line := sys.stdin.readline()):
            os._exit(1)
        return line
