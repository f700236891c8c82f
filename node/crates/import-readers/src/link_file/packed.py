"""Prints a database or a binary property list as text. The argument is the path of the file.

NewPipe's database becomes JSON with the field names of FreeTube. A property list, such as a `.webloc` file of Safari, becomes XML."""
import json
import plistlib
import sqlite3
import sys
from collections.abc import Iterable
from pathlib import Path

SUBSCRIPTIONS = 'SELECT url, name FROM subscriptions'
PLAYLISTS = 'SELECT DISTINCT s.url FROM playlist_stream_join j JOIN streams s ON s.uid = j.stream_id'
REMOTE_PLAYLISTS = 'SELECT url FROM remote_playlists'
HISTORY = '''
    SELECT s.url, max(h.access_date) AS timeWatched, p.progress_time / 1000.0 AS watchProgress, s.duration AS lengthSeconds
    FROM streams s LEFT JOIN stream_history h ON h.stream_id = s.uid LEFT JOIN stream_state p ON p.stream_id = s.uid
    WHERE h.stream_id IS NOT NULL OR p.stream_id IS NOT NULL GROUP BY s.uid'''
LISTS = {'subscriptions': [SUBSCRIPTIONS], 'history': [HISTORY], 'playlists': [PLAYLISTS, REMOTE_PLAYLISTS]}
# A manipulated database could contain queries that need any amount of memory.
MAX_HEAP_BYTES = 64 << 20


def rows(database: sqlite3.Connection, query: str) -> Iterable[sqlite3.Row]:
    try:
        return database.execute(query)
    except sqlite3.OperationalError:
        # Old versions of NewPipe lack some tables.
        return []


def print_database(path: Path) -> None:
    database = sqlite3.connect(f'{path.resolve().as_uri()}?immutable=1', uri=True)
    database.execute('PRAGMA trusted_schema = OFF')
    database.execute(f'PRAGMA hard_heap_limit = {MAX_HEAP_BYTES}')
    database.row_factory = sqlite3.Row
    for place, (name, queries) in enumerate(LISTS.items()):
        sys.stdout.write(f'{"," if place else "{"}"{name}":[')
        for number, row in enumerate(row for query in queries for row in rows(database, query)):
            sys.stdout.write((',' if number else '') + json.dumps(dict(row), separators=(',', ':')))
        sys.stdout.write(']')
    sys.stdout.write('}')


with open(sys.argv[1], 'rb') as source:
    if source.read(6) == b'bplist':
        source.seek(0)
        plistlib.dump(plistlib.load(source), sys.stdout.buffer)
    else:
        print_database(Path(sys.argv[1]))
