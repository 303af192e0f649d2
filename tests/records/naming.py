"""What names.py and forgeries.py share."""
import os
import struct
import subprocess

from reference import read, write


def overwrite(team, name, descriptor, *options):
    """Cy makes this file the name's whole record."""
    text = read(descriptor).encode()
    payload = struct.pack('>Q24xI3sI', 1, 3, b'key', len(text)) + text
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder('cy'), name, *options], input=payload, check=True)


def new_folder(team, who):
    folder = team.new_name('laptop')
    invitation = write('invitation.json', team.does('ann', 'team', 'invite'))
    team.does(folder, 'join', invitation, '--identity', team.folder(who) + '/identity.pem')
    return folder


def advice(team, words):
    return [piece for piece in team.status()['advice'] if words in piece['text']]
