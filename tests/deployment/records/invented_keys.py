#!/usr/bin/python3
"""An application takes a threshold key from an unused name only if enough holders have that key under that name.

A faulty vault could serve any of these records, and the test has an administrator write them."""
import json
import os
import shutil
import signal

from forging import canonical, forged, stated
from naming import overwrite
from harness.reference import APP, HOME, Reference, end, ok, play, policy, read, refused, said, works, write
from harness.constellation import vaults


def generate(team, name, *options):
    """Returns the descriptor of a key under the application's template. No record has its name."""
    file = team.new_name('./outside') + '.key'
    team.does('cy', 'key', 'create', '--type=ed25519', '--policy', policy('signing'), '--name=app.signing..' + name,
              '--descriptor', file, *options)
    return json.loads(read(file))


def disguise(key, shape):
    """Returns a descriptor that has the name and members of `shape`, and the handle and public key of `key`."""
    real = stated(key['vaults'][0])
    entries = [{**forged(entry, handle=real['handle'], public_key=real['public_key']), 'handle': real['handle']}
               for entry in shape['vaults']]
    return {**shape, 'vaults': entries}


def offer(team, descriptor):
    """Returns what a new machine of the application says when it creates a key whose record has this descriptor."""
    overwrite(team, descriptor['name'], write('offered.key', canonical(descriptor)))
    machine = team.new_name('machine')
    os.mkdir(machine, 0o700)
    shutil.copytree(HOME + '/authority', machine + '/authority')
    return team.at(APP, 'key', 'create', '--dir', machine, '--type=ed25519', '--threshold=2',
                   '--grant', policy('signing'), '--name', descriptor['name'].removeprefix('app.signing..'))


def test():
    team = Reference()
    genuine = generate(team, 'genuine', '--threshold=2')
    works('the application takes a genuine threshold key', offer(team, genuine))
    for name, copies in ('single', 1), ('replicated', 3):
        shape = generate(team, name, '--threshold=2')
        whole = generate(team, name, '--threshold=1', f'--replicas={copies}', '--vault', shape['vaults'][0]['vault_id'])
        refused(f'it refuses a {name} whole key that poses as a threshold key', offer(team, disguise(whole, shape)),
                'too few of its vaults')
    refused('and a key that has another name', offer(team, disguise(genuine, generate(team, 'alias', '--threshold=2'))),
            'too few of its vaults')

    key = generate(team, 'swapped', '--threshold=2')
    first, *others = key['vaults']
    swapped = forged(first, public_key=stated(genuine['vaults'][0])['public_key'])
    refused('and a genuine key with another public key', offer(team, {**key, 'vaults': [swapped, *others]}),
            'too few of its vaults')

    key = generate(team, 'lonely', '--threshold=2')
    first, *others = key['vaults']
    absent = [{**forged(entry, handle='A' * 22), 'handle': 'A' * 22} for entry in others]
    refused("one member's word confirms no threshold key", offer(team, {**key, 'vaults': [first, *absent]}),
            'too few of its vaults')

    key = generate(team, 'patient', '--threshold=2')
    first, silent, *others = key['vaults']
    absent = [{**forged(entry, handle='A' * 22), 'handle': 'A' * 22} for entry in others]
    pid = vaults()[silent['vault_id']]['vault_pid']
    os.kill(pid, signal.SIGSTOP)
    done = offer(team, {**key, 'vaults': [first, silent, *absent]})
    os.kill(pid, signal.SIGCONT)
    ok('the refusal is temporary while a silent member could still confirm the key',
       done.returncode == 3 and 'too few of its vaults answer' in done.stderr, said(done))


play(test, end)
