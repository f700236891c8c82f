"""Runs yt-dlp and reports events as lines of JSON on standard output.

usage: DRIVER list|fetch|inspect|creator SKIP MAX_ITEMS FOLDER [own options] [yt-dlp options] -- URL...
       DRIVER serve             runs several jobs: see serve.py
       DRIVER test PLUGINS      tests this version of yt-dlp: see self_test.py

`inspect` reports the type of each URL without contacting the site. `list` skips about SKIP videos at the start of a list if
that saves requests. `fetch` downloads to FOLDER: first the media, then the other parts (see attachments.py).

Own options:
--skip-part PART[:LANGUAGE]                does not download this part
--hurry                                    leaves out parts that take many requests
--best-thumbnail                           takes no smaller thumbnail after a failure
--comments-until TIME                      the node has the comments up to this Unix time
--danmaku-until TIME                       the node has the danmaku up to this Unix time
--danmaku-progress JSON                    continues with older danmaku; JSON is `danmaku_progress` of the last info.json
--danmaku-reader NUMBER                    `danmaku_reader` of the last info.json

Lines:
{"t": "inspected", kind, extractor, site, id}
{"t": "creator", id, description, picture} the result of `creator`
{"t": "source", title, count, skipped, channel, hides_new}  start of a list; with `hides_new`, new videos can follow any number of old ones
{"t": "repeated"}                          an entry that the list has had before
{"t": "list", more}                        start of a list inside the list; `more` is added to `count`
{"t": "position", before}                  the list can continue with the videos that were uploaded before this Unix time
{"t": "item", site, id, url, names, about} a video in the list; `about` has fields of info.json
{"t": "unusable", title, reason}           an entry that cannot be archived
{"t": "anthology", bvid, parts, linked}    the parts of a video on Bilibili. `fetch` waits for the line "CID ID" of the one to take
{"t": "names", names, about}               the details of the video, before its media
{"t": "progress", file, bytes, total, files, part, parts}
{"t": "done", media, info, missing}        `media` has a list of files for each section of the video, in order.
                                           `missing` has {part, language, kind, details}; parts without `kind` follow
{"t": "fetching", part}
{"t": "part", part, language, files, kind, details}  `files` has [language, format, file]; `kind` only after a failure
{"t": "warning", message}
{"t": "failure", kind, message}
{"t": "ask", url}
{"t": "redirect", url}                     the node replies with the standard form of the URL

`names` is [[site, id], ...]: the current and earlier names of the video in yt-dlp. File names are relative to FOLDER. Before each
request to a site, the driver sends "ask" and waits for a line on standard input. It also waits after "names", because the
node may have the video already, or not want it. Media files need no permission. The exit status does
not show success: only "done" (fetch) or at least one "item" (list) does. If `fetch` finds several videos, it reports them as items
and fails with "parts". The environment variable HORAHORA_YTDLP is the folder of another yt-dlp than Python's own. With
HORAHORA_INSIDE, sites can lead to this computer and its network.

Importing this package chooses and loads yt-dlp, so that all its modules get the same one.
"""
import gc
import importlib
import os
import sys

from .patterns import Patterns

if os.environ.get('HORAHORA_YTDLP'):
    sys.path.insert(0, os.environ['HORAHORA_YTDLP'])
# The sandbox allows no other change to the environment.
CACHE = os.environ.get('HORAHORA_YTDLP') or os.path.join(sys.prefix, 'cache')
PATTERNS = Patterns(os.path.join(CACHE, f'patterns.{sys.implementation.cache_tag}'))

# Without this, Cryptodome starts another program to find GMP, a faster library for numbers that yt-dlp hardly needs.
os.environ.setdefault('PYCRYPTODOME_DISABLE_GMP', '1')
# Modules stay loaded, so looking for garbage in them only takes time. In a forked process, it would also copy their memory.
gc.disable()
importlib.import_module('yt_dlp')
gc.freeze()
gc.enable()
