"""Sends messages through Apprise, one after another. Errors are written to standard error.

usage: HORAHORA_TO=ADDRESS notify.py TITLE MESSAGE...
"""
import logging
import os
import sys

import apprise

logging.basicConfig(format='%(message)s')
to = apprise.Apprise(asset=apprise.AppriseAsset(app_id='Horahora', storage_mode=apprise.PersistentStoreMode.MEMORY))
if not to.add(os.environ['HORAHORA_TO']):
    sys.exit(1)
for service in to:
    # Services reject messages that are too long, so split them.
    if service.overflow_mode == apprise.OverflowMode.UPSTREAM:
        service.overflow_mode = apprise.OverflowMode.SPLIT
title, *messages = sys.argv[1:]
sys.exit(not all(to.notify(title=title, body=message) for message in messages))
