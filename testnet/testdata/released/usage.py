"""Uses the data of a release as people do: plays videos, restores backups, and connects nodes of two versions."""

import glob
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


def frames(check: Check, node: Node, video: str) -> int:
    """The number of frames that a player receives. 0 if the video does not play."""
    playlist = f'{node.base}/media/{manifest(node, video)}/playlist.m3u8'
    played = check.run(ffmpeg(check), '-v', 'error', '-i', playlist, '-map', '0:v:0', '-f', 'framemd5', '-')
    return 0 if played.returncode else sum(1 for line in played.stdout.splitlines() if not line.startswith('#'))


def bring_back(check: Check, binary: str) -> None:
    """Restores the backup, and imports the CAR file and the account that people exported from the release."""
    made, data = check.made, check.new_folder('restored')
    done = check.run(binary, '--data-dir', data, 'restore', f'{check.release}/backup.tar.gz')
    if done.returncode:
        check.differs('the backup cannot be restored: ' + done.stdout + done.stderr)
        return
    node = check.start(binary, 'restored', data=data)
    if node.get('/api/v1/node')['node_id'] != made['a']:
        check.differs('the restored node has another ID')
    words = check.run(binary, '--data-dir', data, '--api', node.base, 'words').stdout
    if words.strip() != made['words'].strip():
        check.differs('the restored node has another recovery phrase')
    cookie = node.login('うみねこ')
    if 'apps' in made:
        compare_account(check, node, cookie, 'the restored backup')
        compare(made['cleanup'], node.get('/api/v1/settings/cleanup'), 'the restored backup: clean-up rules', check.differs)
    node.stop()

    node = check.start(binary, 'fresh', data=check.new_folder('fresh'))
    with open(f'{check.release}/export.car', 'rb') as file:
        car = {'Content-Type': 'application/vnd.ipld.car'}
        status, body, _ = node.send('POST', '/api/v1/archive.car', raw=file.read(), who=node.token, headers=car)
    if status != 200 or json.loads(body).get('videos') != 1:
        check.differs(f'the CAR file cannot be imported: {status} {body[:150]!r}')
    elif not until(lambda: manifest(node, 'youtube:vid0'), 60) or frames(check, node, 'youtube:vid0') < 50:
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
    importer.post('/api/v1/imports', {'dir': folder})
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
    status, request = node.post('/api/v1/imports', {'dir': file, 'group': check.made['group']})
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
    elif frames(check, reader, video) < 20:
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
        return next(group['state_digest'] for group in node.get('/api/v1/groups') if group['id'] == check.made['group'])

    if not until(lambda: state(one) == state(other), 60):
        check.differs('the two nodes have different states of their group')
