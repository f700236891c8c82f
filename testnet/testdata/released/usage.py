"""Uses the data of a release as people do: plays videos, restores backups, and shares new videos in a group."""

import glob
import hashlib
import json
import os
from pathlib import Path
from typing import Any

from compare import compare
from nodes import Check, Node, quote, until


def ffmpeg(check: Check) -> str:
    return glob.glob(check.tools + '/venv-*/lib/*/site-packages/imageio_ffmpeg/binaries/ffmpeg-*')[0]


def manifest(node: Node, video: str) -> Any:
    return (node.get('/api/v1/videos/' + quote(video)) or {}).get('manifest')


def frames(node: Node, video: str, token: str = '') -> int:
    """The number of frames that a player receives. 0 if the video does not play."""
    return count_frames(node, f'/media/{manifest(node, video)}/playlist.m3u8', token=token)


def count_frames(node: Node, path: str, stream: str = 'v:0', token: str = '') -> int:
    source = [*(['-headers', f'Authorization: Bearer {token}\r\n'] if token else []), '-i', node.base + path]
    played = node.check.run(ffmpeg(node.check), '-v', 'error', '-nostdin', *source, '-map', '0:' + stream, '-f', 'framemd5', '-')
    return 0 if played.returncode else sum(1 for line in played.stdout.splitlines() if not line.startswith('#'))


def play_webm(check: Check, node: Node) -> None:
    """The original shares its disk space with the segments, and must keep its bytes. Each rendition and the download must play."""
    video = node.get('/api/v1/videos/' + quote(check.made['webm']['video'])) or {}
    base = f'/media/{video.get("manifest")}'
    if hashlib.sha256(node.send('GET', base + '/original/0', who=node.token)[1]).hexdigest() != check.made['webm']['sha256']:
        check.differs(f'{node.name}: the original WebM file has other bytes')
    playlists = [(rendition['id'] + '/playlist.m3u8', '0') for rendition in video.get('renditions', [])]
    for file, stream in (*playlists, ('download', 'v:0'), ('download', 'a:0')):
        if count_frames(node, f'{base}/{file}', stream, node.token) < 55:
            check.differs(f'{node.name}: {file} of the WebM video does not play')


def follow_and_join(check: Check, binary: str) -> None:
    """The follow link and the open ticket of the release must admit a new node. That node gets only public videos."""
    made, node = check.made, check.start(binary, 'newcomer', data=check.new_folder('newcomer'), then=True)

    def is_member() -> bool:
        return any(group['id'] == made['default_group'] and group['role'] == 'member' for group in node.get('/api/v1/groups'))

    status, body = node.post('/api/v1/groups/follow', {'link': made['follow_link']})
    if status // 100 != 2 or not until(lambda: manifest(node, made['webm']['video']), 60):
        check.differs(f'the follow link leads to no video: {status} {body}')
    status, body = node.post('/api/v1/groups/join', {'ticket': made['ticket'], 'links': False})
    if status // 100 != 2 or not until(is_member, 60):
        check.differs(f'the open ticket admits no node: {status} {body}')
    if leaked := [video for video, audience in made['visibility'].items() if audience != 'public' and manifest(node, video)]:
        check.differs(f'a new node gets videos that are not public: {leaked}')
    node.stop()


def bring_back(check: Check, binary: str) -> None:
    """Restores the backup, and imports the CAR file and the account that people exported from the release."""
    made, data = check.made, check.new_folder('restored')
    done = check.run(binary, '--data-dir', data, 'restore', f'{check.release}/backup.tar.gz')
    if done.returncode:
        check.differs('the backup cannot be restored: ' + done.stdout + done.stderr)
        return
    node = check.start(binary, 'restored', data=data, then='shared' in made)
    if node.get('/api/v1/node')['node_id'] != made['a']:
        check.differs('the restored node has another ID')
    words = check.run(binary, '--data-dir', data, '--api', node.base, 'recovery-phrase').stdout
    if words.strip() != made['words'].strip():
        check.differs('the restored node has another recovery phrase')
    cookie = node.login('うみねこ')
    if 'apps' in made:
        compare_account(check, node, cookie, 'the restored backup')
        compare(made['cleanup'], node.get('/api/v1/settings/cleanup'), 'the restored backup: clean-up rules', check.differs)
    if 'shared' in made:
        expected = json.loads(check.read('expected.json'))['a']['api']
        for name, who, path in (('node', node.token, '/api/v1/share-links'), ('うみねこ', cookie, '/api/v1/account/suggested-links')):
            links = [{'id': link['id']} for link in expected[f'{name} {path}']['body']['items']]
            compare({'items': links}, node.get(path, who), 'the restored backup: ' + path, check.differs)
    node.stop()

    node = check.start(binary, 'fresh', data=check.new_folder('fresh'))
    with open(f'{check.release}/export.car', 'rb') as file:
        car = {'Content-Type': 'application/vnd.ipld.car'}
        status, body, _ = node.send('POST', '/api/v1/archive.car?group=private', raw=file.read(), who=node.token, headers=car)
    if status != 200 or json.loads(body).get('videos') != 1:
        check.differs(f'the CAR file cannot be imported: {status} {body[:150]!r}')
    elif not until(lambda: manifest(node, 'youtube:vid0'), 60) or frames(node, 'youtube:vid0', node.token) < 50:
        check.differs('the video of the CAR file does not play')
    code = node.post('/api/v1/invitations', {})[1]['code']
    moved = {'name': 'moved', 'password': made['password'], 'account': made['account_export'], 'code': code}
    status, body = node.post('/api/v1/people', moved, who='')
    if status != 201:
        check.differs(f'an exported account cannot be imported: {status} {body!r}')
    elif 'apps' in made:
        compare_account(check, node, node.login('moved'), 'the moved account')
    node.stop()


def compare_account(check: Check, node: Node, cookie: str, at: str) -> None:
    """Playback positions, Watch later and the settings of apps must come with an account."""
    exported = check.made['account_export']
    want = {'shelves': {name: exported['shelves'][name] for name in ('later', 'progress')}, 'app_settings': exported['app_settings']}
    compare(want, node.get('/api/v1/account/export', cookie), at, check.differs)


def continue_export(check: Check, binary: str, node: Node) -> None:
    """Exports into the folder that the release exported. No file may be lost or renamed, and another node must import the folder."""
    folder, exported = check.unpack('exported'), check.made['exported']

    def files() -> set[str]:
        return {str(path.relative_to(folder)) for path in Path(folder).rglob('*') if path.is_file()}

    before = files()
    command = ['--data-dir', node.data, '--api', node.base, 'export', '--folder', folder, '--query', exported['query']]
    done = check.run(binary, *command, env={**os.environ, 'HORAHORA_TOOLS_DIR': check.tools})
    if done.returncode:
        check.differs('the export cannot be continued: ' + done.stderr)
    if lost := before - files():
        check.differs(f'the continued export lost {sorted(lost)}')
    if twice := [name for name in files() - before if name.endswith(('.mp4', '.webm', '.mkv'))]:
        check.differs(f'the continued export has videos twice: {sorted(twice)}')
    for video in exported['videos']:
        status, body, _ = node.send('GET', f'/media/{manifest(node, video)}/download', who=node.token)
        if status != 200 or len(body) < 5000:
            check.differs(f'{video} cannot be downloaded as one file: {status}')

    importer = check.start(binary, 'importer', data=check.new_folder('importer'))
    until(lambda: importer.get('/api/v1/node')['tools'].get('ffmpeg'), 60)
    importer.post('/api/v1/imports', {'dir': folder, 'group': 'private'})
    if not until(lambda: all(manifest(importer, video) for video in exported['videos']), 180):
        check.differs('the exported folder is not imported with its IDs')
    importer.stop()


def bring_back_by_words(check: Check, binary: str, member: Node) -> None:
    done = check.run(binary, '--data-dir', check.new_folder('words'), 'restore', '--from', member.address, input=check.made['words'], timeout=120)
    if done.returncode:
        check.differs('the node cannot be restored with its recovery phrase: ' + done.stdout + done.stderr)


def share_video_and_comment(check: Check, node: Node, reader: Node, person: str, colour: str) -> None:
    """Archives a video and writes a comment on `node`. `reader` must receive both."""
    file, at = f'{check.new_folder("new")}/{colour}.mp4', f'from {node.name} to {reader.name}'
    picture = f'testsrc2=s=160x90:r=10:d=3,drawbox=c={colour}:t=fill:w=40'
    check.run(ffmpeg(check), '-v', 'error', '-f', 'lavfi', '-i', picture, '-c:v', 'libx264', '-pix_fmt', 'yuv420p', file)
    status, request = node.post('/api/v1/imports', {'dir': file, 'group': check.made.get('default_group', check.made['group'])})
    if status != 202:
        check.differs(f'{node.name} refuses an import: {status} {request}')
        return
    path = '/api/v1/requests/' + request['id']
    if not until(lambda: node.get(path)['state'] == 'done', 180):
        check.differs(f'{node.name} does not finish an import: {node.get(path)}')
        return
    [video] = node.get(path)['videos']
    if not until(lambda: manifest(reader, video), 60):
        check.differs(f'{at}: a new video is not listed')
    elif 'default_group' in check.made and not until(lambda: reader.get('/api/v1/videos/' + quote(video))['held'] == 'whole', 90):
        check.differs(f'{at}: a new video gets no second copy')
    elif frames(reader, video, reader.token) < 20:
        check.differs(f'{at}: a new video does not play')
    comments, text = f'/api/v1/videos/{quote("niconico:sm9")}/comments', 'after ' + colour
    node.post(comments, {'text': text}, who=node.login(person))
    if not until(lambda: any(comment['text'] == text for comment in reader.get(comments)['items']), 60):
        check.differs(f'{at}: a comment does not arrive')


def work_together(check: Check, one: Node, other: Node) -> None:
    """Each node must receive the other's new entries, and both must reach the same state of their group."""
    share_video_and_comment(check, one, other, 'usagi', 'red')
    share_video_and_comment(check, other, one, 'kappa', 'blue')

    def state(node: Node) -> Any:
        digests = {group['id']: group['state_digest'] for group in node.get('/api/v1/groups')}
        return [digests[check.made[name]] for name in ('group', 'default_group') if name in check.made]

    if not until(lambda: state(one) == state(other), 60):
        check.differs('the two nodes have different states of their group')


def compare_ordinary_files(check: Check, node: Node) -> None:
    """Other programs use these paths, so the files must keep their names and bytes."""
    for name, expected in check.made['files'][node.name].items():
        file = Path(node.data, name)
        if not file.exists() or hashlib.sha256(file.read_bytes()).hexdigest() != expected:
            check.differs(f'{node.name}: the file {name} was moved or changed')


def find_video_in_place(check: Check, binary: str) -> None:
    """The third node uses a file in a folder that this computer lacks. An import must find the file in another folder."""
    made, folder, node = check.made['in_place'], check.unpack('collection'), check.start(binary, 'c')

    def is_readable() -> bool:
        original = node.send('GET', f'/media/{made["manifest"]}/original/0', who=node.token)[1]
        return bool(hashlib.sha256(original).hexdigest() == made['sha256'])

    if not until(lambda: made['folder'] in node.get('/api/v1/storage')['unmounted'], 40):
        check.differs('the missing folder of the video in place is not named')
    node.post('/api/v1/imports', {'dir': folder, 'in_place': True, 'group': 'public'})
    if not until(lambda: folder in node.get('/api/v1/storage')['in_place_folders'] and is_readable(), 90):
        check.differs('the video in place is not found in its new folder')
    node.stop()


def convert_storage(check: Check, node: Node) -> None:
    """The videos of a release without ordinary files must get them without a command, and lose nothing in the conversion."""
    path = '/api/v1/storage'
    if not until(lambda: not node.get(path)['converting'] and any(Path(node.data, 'blobs/videos').rglob('*sm9*.mp4')), 300):
        check.differs(f'{node.name} is not converted: {node.get(path)}')
    _, report = node.post('/api/v1/verify', {})
    if report['problems']:
        check.differs(f'the conversion damaged {node.name}: {report}')
