"""Compares answers with those of the release. Additions are allowed. Missing, renamed or changed fields are faults."""

import json
import re
from collections.abc import Callable
from typing import Any

# Receives the description of a difference.
Differs = Callable[[str], object]

# In the expected answers, `{"~": [types]}` stands for a value that differs between runs. Only its type is compared.
ANY = '~'
# With this key beside it, the value must be a text that is not empty and contains the given one.
CONTAINS = 'contains'
# Fields with texts for people, or with values of a single run. Only their types are compared.
LOOSE = set(
    """why says help label said todo what message software version fixed waiting doing next ticket agent seen last_seen free connected
    connected_since head encoder confined address addresses outgoing link rate_in rate_out bytes_in bytes_out blobs_in blobs_out received sent
    audited_at failing_since state_digest copies_digest""".split()
)
# Fields that depend on the computer or on timing, by another field of the same object that identifies its kind.
OF_THE_MACHINE = {'keep_free': 'total', 'todo': 'state', 'parts': 'bytes', 'single': 'held', 'of_bytes': 'of_bytes'}
OF_THE_MACHINE |= {'copying_advice': 'copying', 'restoring': 'pending'}
# Apps for Jellyfin get these tags again with each item, so they may expire.
IMAGE_TAG = re.compile(r'(^|tag=)([0-9a-f]{48}|[0-9a-f]{72})(&|$)')
# The tag that a moderator removed from each of these videos.
REMOVED_TAGS = {'niconico:sm9': 'VOCALOID', 'youtube:vid0': 'summer', 'fixtube:fx10': '山'}
# A node knows these only after it has read the video's metadata, which may still be on another node.
SITE_COUNTS = ('site_views', 'site_likes')
# The site of a subscription whose check is due when the nodes of c1e9d447 start.
DUE_SITE = 'bilibili.com'
# The job of that check, by its name in a list. It ends on a node that sees the other one finish the check.
DUE_CHECK = json.dumps('list/bafyr4ie6lcg4ra7tekubpm45gidofg73wkpjz35io75b2hqzv47btr3c6q/1')
# Fields that the node derives, by another field of the same object that identifies its kind.
DERIVED = {'completeness': 'id', 'fingerprint': 'unreached', 'room': 'node_id', 'total': 'restoring', 'personal': 'requests'}
# B follows this video and lacks only its details, so fetching them for the rating completes its copy.
FOLLOWED = 'fixtube:fx14'
# It warned of the fallback audiences of scripts, which no longer exist.
REMOVED_FINDING = 'New files'
NAMES = ('id', 'act', 'key', 'node_id', 'node', 'video', 'page', 'path', 'site', 'name', 'tag', 'search', 'title')


def kind(value: Any) -> str:
    kinds = {type(None): 'null', bool: 'bool', int: 'number', float: 'number', str: 'text', list: 'list', dict: 'object'}
    return kinds[type(value)]


def short(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)[:80]


def is_any(value: Any) -> bool:
    return isinstance(value, dict) and ANY in value


def any_like(value: Any) -> Any:
    return value if is_any(value) else {ANY: [kind(value)]}


def any_text(containing: str = '') -> dict[str, Any]:
    return {ANY: ['text'], CONTAINS: containing}


def is_converted(value: dict[str, Any]) -> bool:
    """Whether the object has a size on disk that changes when the node converts old videos to ordinary files."""
    return bool(value.get('unconverted')) or 'archives_new' in value


def awaits_own_file(value: dict[str, Any]) -> bool:
    """Whether the copy has just become complete from the media of another video. Its size grows when it gets a file of its own."""
    return value.get('id') == FOLLOWED and bool(value.get('plan')) and value['plan']['bytes'] < value['original_bytes']


def with_allowed_changes(value: Any) -> Any:
    """Replaces the expected values that a later version may change. README.md gives the reason for each."""
    if isinstance(value, list):
        return [with_allowed_changes(item) for item in value]
    if isinstance(value, str) and IMAGE_TAG.search(value):
        return any_text()
    if isinstance(value, str) and value.startswith('The proxy http://127.0.0.1:'):
        return any_like(value)
    if not isinstance(value, dict):
        return value
    found = {name: with_allowed_changes(item) for name, item in value.items()}
    if value.get('usual') is True and 'page' in value:
        found['text'] = any_text()
    if 'reply_to' in value and isinstance(value.get('gone'), str):
        found['gone'] = any_text(containing=value['gone'].partition(': ')[2])
    if isinstance(value.get('announced'), dict):
        found['announced']['told'] = any_like(value['announced']['told'])
    if value.get('who') == 'the clean-up rules' and 'what' in value:
        found['who'] = any_text()
    if 'original_bytes' in value and isinstance(value.get('tags'), list):
        found['tags'] = [tag for tag in value['tags'] if tag != REMOVED_TAGS.get(value['id'])]
    found |= {name: {ANY: ['null', 'number']} for name in SITE_COUNTS if name in value and value[name] is None}
    if value.get('site') == DUE_SITE and 'requests_today' in value:
        found |= {name: any_like(value[name]) for name in ('code', 'reason', 'closed_until')}
    if 'late' in value and DUE_SITE in value['url']:
        found |= {name: any_like(value[name]) for name in ('state', 'code', 'progress', 'late')}
    found |= {name: any_like(value[name]) for name, sign in DERIVED.items() if name in value and sign in value}
    if value.get('id') == FOLLOWED and value.get('held') in ('none', 'part'):
        found |= {name: any_like(value[name]) for name in ('held', 'holders', 'plan') if name in value}
    if awaits_own_file(value):
        found['plan']['bytes'] = any_like(value['plan']['bytes'])
    if isinstance(value.get('advice'), str):
        found['advice'] = any_text()
    if isinstance(value.get('MediaAttachments'), list):
        found['MediaAttachments'] = [font | {'FileName': any_text()} for font in found['MediaAttachments']]
    if is_converted(value):
        found |= {name: any_like(value[name]) for name in ('bytes', 'unconverted', 'converting') if name in value}
    if isinstance(value.get('findings'), list):
        found['findings'] = [finding for finding in found['findings'] if finding['title'] != REMOVED_FINDING]
    if 'DisplayTitle' in value:
        found['DisplayTitle'] = any_like(value['DisplayTitle'])
    if 'ProductName' in value and 'Version' in value:
        found['Version'] = any_text()
    return found


def named(items: list[Any]) -> dict[str | None, Any] | None:
    """Converts a list to an object with the items' names as keys. None if an item has no name or two have the same."""

    def name(item: Any) -> str | None:
        if isinstance(item, dict):
            return next((json.dumps(item[key]) for key in NAMES if isinstance(item.get(key), (str, int))), None)
        return None

    names = [name(item) for item in items]
    return dict(zip(names, items, strict=True)) if items and None not in names and len(set(names)) == len(names) else None


def compare(want: Any, got: Any, at: str, differs: Differs) -> None:
    """Calls `differs` for each difference, with its position in the answer (`at`)."""
    if '/api/v1/logs.' in at and kind(want) == kind(got) in ('text', 'number'):
        return  # Log lines are for people, and their times differ in each run.
    if DUE_CHECK in at and (want, got) == ('transient', 'outage'):
        return  # The site cannot be reached, so a failure of its next link pauses it.
    if is_any(want) and CONTAINS in want:
        if not (isinstance(got, str) and got and want[CONTAINS] in got):
            differs(f'{at} is {short(got)}, was a text that contains {short(want[CONTAINS])}')
    elif is_any(want):
        if got is not None and kind(got) not in want[ANY] and want[ANY] != ['null']:
            differs(f'{at} is {kind(got)}, was {"/".join(want[ANY])}')
    elif kind(want) != kind(got):
        differs(f'{at} is {kind(got)} {short(got)}, was {kind(want)} {short(want)}')
    elif isinstance(want, dict):
        for key, value in want.items():
            if key in got:
                compare(value, got[key], f'{at}.{key}', differs)
            else:
                differs(f'{at}.{key} is missing')
    elif isinstance(want, list):
        compare_lists(want, got, at, differs)
    elif at.endswith('.held') and (want, got) == ('none', 'part'):
        return  # The node has fetched the details, for example to learn the rating.
    elif want != got:
        differs(f'{at} is {short(got)}, was {short(want)}')


def compare_lists(want: Any, got: Any, at: str, differs: Differs) -> None:
    old, new = named(want), named(got)
    if old is not None and new is not None:
        for name, value in old.items():
            if name in new:
                compare(value, new[name], f'{at}[{name}]', differs)
            elif name != DUE_CHECK:
                differs(f'{at} lacks {name}')
        if [name for name in new if name in old] != [name for name in old if name in new]:
            differs(f'{at} is in another order')
    elif want and kind(want[0]) not in ('object', 'list'):
        rest = iter(got)
        gone = [value for value in want if value not in rest]
        if gone:
            differs(f'{at} lacks {gone[:3]} or is in another order')
    elif len(got) < len(want):
        differs(f'{at} has {len(got)} items, had {len(want)}')
    else:
        for number, value in enumerate(want):
            compare(value, got[number], f'{at}[{number}]', differs)


def contains(got: Any, want: Any) -> bool:
    """Whether `got` has all fields and items of `want`. Other fields and items, and their order, do not matter."""
    if kind(got) != kind(want):
        return False
    if isinstance(want, dict):
        return all(name in got and contains(got[name], value) for name, value in want.items())
    if isinstance(want, list):
        return all(any(contains(candidate, item) for candidate in got) for item in want)
    return bool(got == want)


def kept(value: Any, key: str = '') -> Any:
    """Converts an answer to the form in `expected.json`: values that are not compared are replaced by their types."""
    if key in LOOSE and not isinstance(value, dict):
        return any_like(value)
    if isinstance(value, list):
        return [kept(item, key) for item in value]
    if not isinstance(value, dict):
        return value
    found = {name: kept(item, name) for name, item in value.items()}
    for sign, name in OF_THE_MACHINE.items():
        if sign in value and name in value:
            found[name] = any_like(found[name])
    if 'tools_status' in value:
        found['tools'] = {name: {ANY: ['null', 'text']} for name in value['tools']}
        found['tools_status'] = {ANY: ['list']}
    if {'code', 'state', 'reason'} <= set(value):
        found['reason'] = any_like(value['reason'])
    return found


def common(one: Any, other: Any) -> Any:
    """The values that are equal in two runs. All others are replaced by their types."""
    if is_any(one) or is_any(other):
        return {ANY: sorted({*any_like(one)[ANY], *any_like(other)[ANY]})}
    if isinstance(one, dict) and isinstance(other, dict):
        return {key: common(one[key], other[key]) for key in one if key in other}
    if isinstance(one, list) and isinstance(other, list) and one != other:
        old, new = named(one), named(other)
        if old and new:
            both = [name for name in old if name in new]
            same_order = both == [name for name in new if name in old]
            return [common(old[name], new[name]) for name in both] if same_order else {ANY: ['list']}
        return [common(*pair) for pair in zip(one, other, strict=True)] if len(one) == len(other) else {ANY: ['list']}
    return one if kind(one) == kind(other) and one == other else {ANY: sorted({kind(one), kind(other)})}
