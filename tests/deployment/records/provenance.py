#!/usr/bin/python3
"""A genuine copy vouches for no forged descriptor during a creation. TAP."""
import glob
import json
import time
from concurrent.futures import ThreadPoolExecutor

from forging import canonical, forged, stated
from naming import overwrite, spare_vault
from harness import simulator_control
from harness.killing import can_kill, kill
from harness.reference import Reference, end, ok, play, read, refused, said, write

CREATE = 'key', 'create', '--type', 'ed25519', '--name'
ACTIVATION = 'send:*:POST:/v1/keys/*/activate'


def descriptor(team, who, name, suffix='key'):
    file, = glob.glob(f'{team.folder(who)}/keys/{name}.{suffix}')
    return json.loads(read(file))


def with_public_key(key, other):
    """Returns a descriptor file in which an invented entry with the other key's public key comes first."""
    public_key = stated(other['vaults'][0])['public_key']
    invented = forged(key['vaults'][0], vault_id=spare_vault(key), version=1, public_key=public_key)
    return write('./forged.key', canonical({**key, 'vaults': [invented, *key['vaults']]}))


def pending():
    if not can_kill('a forged pending descriptor', ok):
        return
    team = Reference()
    team.does('cy', *CREATE, 'chosen')

    def forge(name):
        file = with_public_key(descriptor(team, 'ben', name, 'key.pending*'), descriptor(team, 'cy', 'chosen'))
        overwrite(team, name, file, version=100, suffix='key.pending')

    def create(name, env=None):
        return team.at('ben', *CREATE, name, '--replicas', '3', env=env)

    def check_repeated(name):
        done = create(name)
        own, chosen = (team.at('ben', 'key', 'public', '--key', key).stdout for key in (name, 'chosen'))
        ok(f'the next creation of the {name} key discards the forgery', done.returncode == 0 and own and own != chosen,
           said(done), own, chosen)

    pause = simulator_control.arm(f'pause on=ben for=600000 at={ACTIVATION}')
    with ThreadPoolExecutor() as pool:
        creation = pool.submit(create, 'paused', {'SIMULATION_NODE': 'ben'})
        while not (simulator_control.fired(pause) or creation.done()):
            time.sleep(0.01)
        forge('paused')
        simulator_control.skip(11)  # The creator renews its lease, and so learns of the other write.
        simulator_control.end_faults()
        refused('a creation refuses a forgery of its own descriptor', creation.result(), 'has altered the descriptor')
    check_repeated('paused')

    create('killed', kill(ACTIVATION))
    forge('killed')
    check_repeated('killed')

    create('early', kill('file:rename:*.key.pending*'))
    forge('early')
    done = team.at('maintainer', 'repair', '--all')
    ok('a repair does not name a forgery whose copy is still prepared',
       team.at('ann', 'key', 'public', '--key', 'early').returncode and 'no vault confirms' in said(done), said(done))


play(pending, end)
