"""Turns the recorded responses of a release into those that this version must give."""

import urllib.parse
from collections.abc import Iterable
from typing import Any

from compare import FOLLOWED, with_allowed_changes
from nodes import quote
from pages import path_of, with_page_promises
from removed import changes_at, revised

# No node gives out the details of these videos: A hides the first, and nobody stores the second.
WITHOUT_SOURCE = ('fixtube:fx2', 'youtube:seenonce001')
VISITOR_DETAILS = 'nobody /api/v1/videos/'
TAKEN_DOWN = 451


def promised(recorded: dict[str, Any]) -> dict[str, Any]:
    """`recorded` is the part of expected.json for one node."""
    recorded = with_allowed_changes(recorded)
    responses = with_page_promises(recorded['api'])
    for name, response in responses.items():
        if isinstance(response, dict) and 'body' in response:
            responses[name] = response | {'body': promised_body(path_of(name), response['body'])}
    return {'api': responses, 'media': recorded['media']}


def promised_body(path: str, body: Any) -> Any:
    followed = '/api/v1/videos/' + quote(FOLLOWED)
    if path == followed + '/comments':
        # B is no member of the video's group, so the default of `publish` decides where a comment goes.
        body = {name: value for name, value in body.items() if 'destination' not in name}
    elif path == followed + '/holders' and isinstance(body, list):
        body = [holder for holder in body if holder['whole'] is True]
    return revised(body, changes_at(path))


def has_rating(responses: dict[str, Any]) -> dict[str, bool]:
    """For each video that the release did not hide from visitors, whether the node can learn if it is adult."""
    found = {}
    for name, response in responses.items():
        if name.startswith(VISITOR_DETAILS) and response['status'] != 404:
            video = urllib.parse.unquote(name.removeprefix(VISITOR_DETAILS))
            details = responses['node ' + path_of(name)]['body']
            has_source = details['held'] == 'whole' or video not in WITHOUT_SOURCE
            found[video] = bool(details['manifest']) and response['status'] != TAKEN_DOWN and has_source
    return found


def with_hidden(expected: dict[str, Any], videos: Iterable[str]) -> dict[str, Any]:
    """A node may hide a video without a rating from visitors. It must then hide the video on every route."""
    responses, media, hidden = dict(expected['api']), dict(expected['media']), set(videos)
    for video in hidden:
        responses[VISITOR_DETAILS + quote(video)] = {'status': 404}
        responses |= {f'nobody /{page}/{quote(video)}': {'shows': False} for page in ('watch', 'embed')}
        manifest = responses['node /api/v1/videos/' + quote(video)]['body']['manifest']
        if f'/media/{manifest} nobody' in media:
            media[f'/media/{manifest} nobody'] = 404
        if video in responses.get('nobody is offered', ()):
            responses['nobody is offered'] = responses['nobody is offered'] | {video: False}
    for name, response in expected['api'].items():
        items = response.get('body', {}).get('items') if name.startswith('nobody /api/v1/creators/') else None
        if isinstance(items, list) and (shown := [item for item in items if item['id'] not in hidden]) != items:
            responses[name] = response | {'body': response['body'] | {'items': shown}} if shown else {}
    return {'api': responses, 'media': media}
