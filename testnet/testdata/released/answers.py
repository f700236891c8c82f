"""Requests all routes that read data, with the IDs in the released data, as people and programs with different roles."""

import hashlib
import json
from collections.abc import Collection
from typing import Any

from nodes import Check, Node, quote, until
from pages import POSTED_PAGE, open_page
from usage import count_frames, manifest

PEOPLE = {'a': ('tanuki', 'kitsune', 'usagi', 'うみねこ'), 'b': ('kappa',)}
OF_THE_NODE = """node videos videos?limit=3 requests groups nodes jobs health house invitations people reports reports?state=open rest scrub settings
    sites audit logs measures approvals approvals?step=show uploads?of=waiting""".split()
SEARCHES = """q=海 q=tag:懐かしい q=tag:VOCALOID by=niconico/4242 site=youtube&sort=oldest q=-海&sort=added length=short&from=2009&to=2010
    gone=1""".split()
OF_AN_ACCOUNT = ('', '/export', '/favourites', '/following', '/following/videos', '/history', '/lists', '/reports', '/tokens')
SCHEMA_6_ROUTES = 'wanted share-links suggested-links safety sharing creators tags playlists groups/reply search/suggestions?q=山'.split()
OF_AN_APP = """/System/Info/Public /System/Info /Users/Me /UserViews /UserItems/Resume /Items/Latest /Items/Counts /Genres /Persons
    /Search/Hints?searchTerm=海 /DisplayPreferences/usersettings?client=emby /DisplayPreferences/home?client=tv""".split()
OF_AN_ITEM = ('/Items/{}', '/UserItems/{}/UserData', '/Items/{}/PlaybackInfo', '/Items/{}/Images/Primary', '/Videos/{}/master.m3u8')
# The time in which a node must learn that a video is not adult.
RATING_S = 60


class Asked:
    """The answers of a node. Their names consist of the requester and the path."""

    def __init__(self, node: Node) -> None:
        self.node, self.made = node, node.check.made
        self.found: dict[str, Any] = {}
        self.asks: dict[str, tuple[str, str]] = {}

    def ask(self, who: str, path: str, called: str) -> None:
        name = f'{called} {path}'
        self.asks[name] = who, path
        self.again(name)

    def again(self, name: str) -> None:
        if name not in self.asks:
            return
        who, path = self.asks[name]
        if POSTED_PAGE.fullmatch(path):
            self.found[name] = open_page(self.node, path, who)
            return
        status, body, headers = self.node.send('GET', path, who=who)
        kind = headers.get('content-type', '').split(';')[0]
        answer: dict[str, Any] = {'status': status}
        if status == 200:
            answer['type'] = kind
        if kind.endswith('json') and body:
            answer['body'] = json.loads(body)
        self.found[name] = answer

    def nobody(self, *paths: str) -> None:
        for path in paths:
            self.ask('', path, 'nobody')

    def program(self, *paths: str) -> None:
        for path in paths:
            self.ask(self.node.token, path, 'node')


def ask_all(node: Node, rated: Collection[str] = ()) -> Asked:
    """Visitors get the videos in `rated` as soon as the node has their ratings."""
    asked, made = Asked(node), node.check.made
    videos = [video['id'] for video in node.get('/api/v1/videos?limit=200')['items']]
    requests = [request['id'] for request in node.get('/api/v1/requests?limit=200')['items']]
    for person, cookie in made['cookies'][node.name].items():
        asked.found[f'a browser of {person}'] = {'status': node.send('GET', '/api/v1/account', who=cookie)[0]}
    people = {person: node.login(person) for person in PEOPLE[node.name]}

    asked.program(*(f'/api/v1/{path}' for path in OF_THE_NODE), '/healthz')
    # Only now, because the setting and the moderation log are compared.
    node.admit_visitors()
    del asked.asks['node /api/v1/house'], asked.asks['node /api/v1/audit']
    until(lambda: all(node.send('GET', '/api/v1/videos/' + quote(video))[0] != 404 for video in rated), RATING_S)
    for search in (*SEARCHES, 'group=' + made['group']):
        asked.program('/api/v1/search?' + search)
        asked.nobody('/feeds/search.atom?' + search)
    for video in map(quote, videos):
        asked.program(*(f'/api/v1/videos/{video}{part}' for part in ('', '/comments', '/danmaku', '/holders', '/replies', '/who')))
        asked.nobody(f'/api/v1/videos/{video}', f'/watch/{video}', f'/embed/{video}')
    for request in requests:
        asked.program(f'/api/v1/requests/{request}', f'/api/v1/requests/{request}/videos')
    for group in (made['group'], made['private']):
        asked.program(*(f'/api/v1/groups/{group}/{part}' for part in ('members', 'outlook?copies=2', 'policy', 'rules')))
        asked.nobody(f'/api/v1/groups/{group}/members')
    asked.nobody(*(f'/api/v1/pages/{page}' for page in ('about', 'terms', 'privacy')))
    asked.nobody(*(f'/api/v1/creators/{creator}' for creator in ('niconico/4242', 'youtube/%40usagip', 'fixtube/u1')))
    asked.program(*(f'/api/v1/measures/lists/{made[node]}' for node in 'ab'))
    for person, cookie in people.items():
        for part in OF_AN_ACCOUNT:
            asked.ask(cookie, '/api/v1/account' + part, person)
        asked.ask(cookie, '/api/v1/uploads', person)
    if node.name == 'a':
        of_the_first_node(asked)
    if 'apps' in made:
        since_schema_4(asked, people)
    if 'shared' in made:
        since_schema_6(asked, people, videos)
    if 'seen_by' in made:
        since_schema_7(asked, people)
    return asked


def since_schema_4(asked: Asked, people: dict[str, str]) -> None:
    """Requests playback positions, Watch later, clean-up rules, the copies of a video, and the data for apps."""
    node, made = asked.node, asked.made
    asked.program('/api/v1/settings/cleanup')
    for person, cookie in people.items():
        for part in ('/later', '/progress', *(f'/progress/{quote(video)}' for video in made['played'])):
            asked.ask(cookie, '/api/v1/account' + part, person)
    for person, app in made['apps'][node.name].items():
        of_an_app(asked, person, app)
    if node.name == 'a':
        asked.ask(made['revoked_app'], '/api/v1/account', 'a logged-out app')
        asked.nobody(*(f'/watch/{quote(made["copies"]["video"])}?copy={capture}' for capture in made['copies']['captures']))


def listed_ids(node: Node, path: str, who: str | None = None) -> list[str]:
    page = node.get('/api/v1/' + path, who)
    if page is None:
        node.check.differs(f'{node.name}: could not read /api/v1/{path}')
        return []
    return [item['id'] for item in page['items']]


def safety_of_copied_videos(node: Node) -> dict[str, bool]:
    made, safe = node.check.made, listed_ids(node, 'videos?safety=safe')
    return {video: video in safe for video in (made['webm']['video'], made['changed'], made['rescued'])}


def since_schema_6(asked: Asked, people: dict[str, str], videos: list[str]) -> None:
    """Requests share links, wanted videos, suggested links, tags, visibility, the history of videos and the group with two copies."""
    node, made, found = asked.node, asked.made, asked.found
    asked.program(*(f'/api/v1/{path}' for path in SCHEMA_6_ROUTES))
    asked.program(*(f'/api/v1/groups/{made["default_group"]}/{part}' for part in ('members', 'policy', 'rules')))
    asked.program(*(f'/api/v1/videos/{quote(video)}/history' for video in videos))
    for query in ('tag:朝焼け', 'tag:picked', 'timberline', 'First title', 'sm9'):
        found['node finds ' + query] = sorted(listed_ids(node, 'search?q=' + query))
    for person, cookie in people.items():
        for path in ('share-links', 'account/suggested-links', 'subscriptions', 'list-check'):
            asked.ask(cookie, '/api/v1/' + path, person)

    # Additions to lists are allowed, so items that must stay out of a list have entries of their own.
    public = listed_ids(node, 'videos?limit=200', '') + listed_ids(node, 'search?limit=200', '')
    found['nobody is offered'] = {video: video in public for video, audience in made['visibility'].items() if audience != 'public'}
    found['safe with two copies'] = safety_of_copied_videos(node)
    if node.name == 'b':
        private = [video for video, audience in made['visibility'].items() if audience == 'private']
        found['the other node can play'] = {video: bool(manifest(node, video)) for video in private}
        return
    found['wanted again'] = made['unwanted'] in listed_ids(node, 'wanted')
    found['a removed tag is back'] = made['webm']['video'] in listed_ids(node, 'search?q=tag:山')
    for video in made['visibility']:
        found[f'a viewer gets {video}'] = bool(node.get('/api/v1/videos/' + quote(video), people['うみねこ']))
    asked.nobody('/groups/ticket', made['follow_link'].removeprefix(node.base))
    play_share_links(asked)
    play_versions(asked)


def since_schema_7(asked: Asked, people: dict[str, str]) -> None:
    """Requests the viewer rules of groups, the videos that each user gets, and the originals of merged files."""
    node, made = asked.node, asked.made
    asked.program(*(f'/api/v1/groups/{group}/viewers' for group in (*made['private_groups'], made['private'])))
    asked.program('/api/v1/storage')
    users = people | {'a visitor': ''} | ({'kame': node.login('kame')} if node.name == 'b' else {})
    for video in made['seen_by']:
        paths = {'details': '/api/v1/videos/' + quote(video), 'media': f'/media/{manifest(node, video)}/manifest.mpd'}
        for name, who in users.items():
            asked.found[f'{name} gets {video}'] = {way: node.send('GET', path, who=who)[0] == 200 for way, path in paths.items()}
    for video in made['parts']:
        originals = (node.send('GET', f'/media/{manifest(node, video)}/original/{number}', who=node.token)[1] for number in (0, 1))
        asked.found['originals of ' + video] = sorted(hashlib.sha256(original).hexdigest() for original in originals)


def play_share_links(asked: Asked) -> None:
    """Tries each link with its own video, and with a video that it does not share."""
    node = asked.node
    for name, link in asked.made['shared'].items():
        asked.ask('', link['path'], 'a guest')
        asked.found[f'the share link “{name}” plays'] = {
            video: count_frames(node, f'{link["path"]}/media/{manifest(node, video)}/playlist.m3u8') > 5 for video in (link['video'], 'fixtube:fx3')
        }


def play_versions(asked: Asked) -> None:
    """Reads the thumbnails and versions of the video that changed on its site."""
    node, path = asked.node, '/api/v1/videos/' + quote(asked.made['changed'])
    for change in (node.get(path + '/history') or {}).get('changes', []):
        for side in ('before', 'after'):
            if poster := (change.get(side) or {}).get('poster'):
                asked.found[f'the thumbnail {side} its change'] = hashlib.sha256(node.send('GET', poster, who=node.token)[1]).hexdigest()
    for capture in (node.get(path) or {}).get('captures', []):
        asked.found[f'frames of the version {capture["id"]}'] = count_frames(node, f'/media/{capture["revisions"][-1]}/playlist.m3u8')


def of_an_app(asked: Asked, person: str, app: dict[str, Any]) -> None:
    """Sends the requests of an app for Jellyfin, with the token and the IDs that the release gave it."""
    node, token = asked.node, app['token']

    def listed(path: str, field: str = 'Items') -> list[Any]:
        return list((node.get(path, token) or {}).get(field, []))

    videos = '/Items?Recursive=true&IncludeItemTypes=Movie,Video&SortBy=SortName'
    paths = [*OF_AN_APP, f'/Users/{app["user"]}/Views']
    paths += [f'{videos}&Filters={name}' for name in ('IsPlayed', 'IsFavorite', 'IsResumable')]
    paths += [f'/Items?ParentId={view["Id"]}&SortBy=SortName' for view in listed('/UserViews')]
    paths += [f'/Playlists/{playlist["Id"]}/Items' for playlist in listed('/Items?Recursive=true&IncludeItemTypes=Playlist')]
    for item in app['items']:
        paths += [path.format(item) for path in OF_AN_ITEM]
        for source in listed(f'/Items/{item}/PlaybackInfo', 'MediaSources')[:1]:
            subtitles = [stream['Index'] for stream in source['MediaStreams'] if stream['Type'] == 'Subtitle']
            paths += [f'/Videos/{item}/{item}/Subtitles/{index}/Stream.{extension}' for index in subtitles for extension in ('vtt', 'ass')]
        status, body, _ = node.send('GET', f'/Videos/{item}/stream?static=true', who=token)
        if status == 200:
            asked.found[f'the app of {person} plays {item}'] = hashlib.sha256(body).hexdigest()
    for path in paths:
        asked.ask(token, path, 'the app of ' + person)


def of_the_first_node(asked: Asked) -> None:
    """Requests data that only the first node has (a public list, uploads and tokens), and its posted pages."""
    node, made = asked.node, asked.made
    asked.nobody('/api/v1/lists/' + made['list'])
    for upload in made['uploads'].values():
        asked.program(upload)
        asked.nobody(upload)
    for kind, token in made['tokens'].items():
        for path in ('account', 'videos?limit=1', 'people'):
            asked.ask(token, '/api/v1/' + path, 'token-' + kind)
    asked.program('/api/v1/inspect?offline=true&url=' + quote('https://www.nicovideo.jp/watch/sm9'))
    status, body, _ = node.send('GET', '/oembed?url=' + quote(f'{node.base}/watch/niconico%3Asm9'))
    asked.found['nobody /oembed'] = {'status': status, 'body': json.loads(body) if status == 200 else None}
    for path in ('/api/v1/backup', '/api/v1/archive.car'):
        status, body, headers = node.send('GET', path, who=node.token)
        asked.found['node ' + path] = {'status': status, 'type': headers.get('content-type'), 'some': len(body) > 10000}
    asked.nobody('/creators/niconico/4242', '/lists/' + made['list'])


def media(node: Node) -> dict[str, Any]:
    """The hashes of all media files of each complete video. For files that the node generates, status and type."""
    found: dict[str, Any] = {}
    for video in node.get('/api/v1/videos?limit=200')['items']:
        if video['held'] != 'whole' or not video['manifest']:
            continue
        base, full = '/media/' + video['manifest'], node.get('/api/v1/videos/' + quote(video['id']))
        files = ['poster.jpg', 'original/0', 'original/1', 'info.json']
        for rendition in full['renditions']:
            segments = (f'{number + 1}.m4s' for number in range(rendition['segments']))
            files += [f'{rendition["id"]}/{name}' for name in ('init.mp4', *segments)]
        files += [f'{kind}/{number}' for kind in ('subtitles', 'danmaku') for number in range(len(full[kind]))]
        files += ['storyboard/0.jpg'] if full['storyboard'] else []
        for path in (f'{base}/{name}' for name in files):
            status, body, _ = node.send('GET', path, who=node.token)
            found[path] = hashlib.sha256(body).hexdigest() if status == 200 else status
        for name in ('manifest.mpd', 'playlist.m3u8', 'open.m3u', 'chapters.vtt', 'storyboard.vtt', 'danmaku.json'):
            status, body, headers = node.send('GET', f'{base}/{name}', who=node.token)
            found[f'{base}/{name}'] = [status, headers.get('content-type', '').split(';')[0]]
            if name == 'danmaku.json':
                found[f'{base}/{name} words'] = json.loads(body) if status == 200 else status
        found[base + ' nobody'] = node.send('GET', base + '/manifest.mpd')[0]
    return found


def meet(check: Check, binary: str) -> tuple[Node, Node]:
    """Starts both nodes of the release with the clock of that time. Waits until they are connected and have found the tools."""
    one = check.start(binary, 'a', then=True)
    other = check.start(binary, 'b', [one.address], then=True)

    def linked() -> bool:
        return all(any(known['connected'] for known in node.get('/api/v1/nodes')['items']) for node in (one, other))

    def at_work() -> bool:
        # The second word is in a text track. Those are indexed in the background.
        words = ('海', 'timberline') if 'shared' in check.made else ('海',)
        found = all(node.get('/api/v1/search?q=' + word)['total'] for node in (one, other) for word in words)
        return found and all(node.get('/api/v1/node')['tools'].get('yt-dlp') for node in (one, other))

    if not until(linked, 60):
        raise RuntimeError('the two nodes do not connect')
    if not until(at_work, 60):
        raise RuntimeError('the search finds nothing, or the tools are not found')
    if 'default_group' in check.made:
        # The comparison reports videos that do not become safe.
        until(lambda: all(all(safety_of_copied_videos(node).values()) for node in (one, other)), 30)
    return one, other
