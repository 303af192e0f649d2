"""What names.py and forgeries.py share."""
import os
import struct
import subprocess

from harness.constellation import vaults
from harness.reference import read, write

from harness import consoles as guards


def overwrite(team, name, descriptor, *options, transit=None, version=1, who='cy', suffix='key'):
    """A member makes this file the name's whole record, along with any text for NAME.transit."""
    parts = [suffix, read(descriptor), *(['transit', transit] if transit else [])]
    payload = struct.pack('>Q24x', version) + b''.join(struct.pack('>I', len(part)) + part.encode() for part in parts)
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder(who), name, *options], input=payload, check=True)


def spare_vault(key):
    return min(vaults().keys() - {entry['vault_id'] for entry in key['vaults']})


def new_folder(team, who):
    folder = team.new_name('laptop')
    invitation = write('invitation.json', team.does('ann', 'team', 'invite'))
    team.does(folder, 'join', invitation, '--identity', team.folder(who) + '/identity.pem')
    return folder


def advice(team, words):
    return [piece for piece in team.status()['advice'] if words in piece['text']]


def at_console(folder, file, action, body):
    """Posts a request to a console in this folder. Returns what it shows at first, and its answer to an action."""
    console = guards.Console(0, '--dir', folder)
    try:
        path = '/api/requests/' + console.send('/inbox', read(file), console.token)[1]['id']
        return console.send(path)[1], console.send(f'{path}/{action}', body)[1]
    finally:
        console.stop()
