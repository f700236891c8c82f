"""Keeps compiled regular expressions in a file, as Python does with modules.

yt-dlp needs about 2,000 of them to recognise links, and compiling them takes longer than everything else in a short run. Python has no
public way to store them, so this uses internal functions. Where these are missing or different, patterns are compiled as usual.
"""
import array
import contextlib
import importlib
import marshal
import os
import sys
import types
from typing import Any


class Patterns:
    """Replaces Python's function that compiles a pattern. If the file at `path` is missing or belongs to another Python, `save` writes
    it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.known: dict[tuple[object, int], tuple[Any, ...]] = {}
        self.new: dict[tuple[object, int], tuple[Any, ...]] | None = None
        self.last: tuple[Any, ...] = ()
        try:
            _compiler: Any = importlib.import_module('re._compiler')
            self.compile, self.make = _compiler.compile, _compiler._sre.compile
        except (ImportError, AttributeError):
            return
        try:
            with open(path, 'rb') as file:
                version, self.known = marshal.loads(file.read())
        except (OSError, EOFError, ValueError, TypeError):
            version = None
        if version != sys.version:
            self.known, self.new = {}, {}
            _compiler._sre = types.SimpleNamespace(**{**vars(_compiler._sre), 'compile': self.note})
        _compiler.compile = self.find

    def find(self, pattern: object, flags: int = 0) -> Any:
        try:
            code, final_flags, *groups = self.known[pattern, flags]
            return self.make(pattern, final_flags, memoryview(code).cast('I').tolist(), *groups)
        except (KeyError, TypeError, ValueError, OverflowError, RuntimeError):
            pass
        found = self.compile(pattern, flags)
        if self.new is not None:
            self.new[pattern, flags] = self.last
        return found

    def note(self, pattern: object, flags: int, code: list[int], *groups: object) -> Any:
        """Notes the input of the last step, which is all that has to be stored."""
        self.last = code, flags, *groups
        return self.make(pattern, flags, code, *groups)

    def save(self) -> None:
        """Writes the new patterns. Without write access, each process compiles them again."""
        part = f'{self.path}.{os.getpid()}'
        try:
            if self.new:
                rows = {key: (array.array('I', code).tobytes(), *rest) for key, (code, *rest) in self.new.items()}
                with open(part, 'wb') as file:
                    file.write(marshal.dumps((sys.version, rows)))
                    os.fsync(file.fileno())
                os.replace(part, self.path)
        except (OSError, ValueError, TypeError, OverflowError):
            with contextlib.suppress(OSError):
                os.remove(part)
