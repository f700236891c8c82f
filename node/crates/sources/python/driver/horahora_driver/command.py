"""Chooses what the program does."""
import os

from .events import say
from .order import Order
from .run import run
from .serve import serve


def main(args: list[str]) -> None:
    match args:
        case ['serve']:
            run(serve())
            say(t='end')
            os._exit(0)
        case ['test', plugins]:
            # Its web server would take time to load at every start.
            from .self_test import test_ytdlp
            test_ytdlp(plugins)
        case _:
            run(Order.parse(args, bool(os.environ.get('HORAHORA_INSIDE'))))
