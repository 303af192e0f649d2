#!/usr/bin/python3
"""A genuine copy vouches for no forged descriptor, neither during a creation nor for an older key. TAP."""
import glob
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from forging import canonical, forged, stated
from naming import overwrite, spare_vault
from harness import simulator_control
from harness.killing import can_kill, kill
from harness.reference import (HOME, Reference, end, ok, older_founder, play, policy, read, refused, said, works,
                               write)

CREATE = 'key', 'create', '--type', 'ed25519', '--name'
UNCERTAINTY_S = 310  # more than a vault adds to the time of a creation
ACTIVATION = 'send:*:POST:/v1/keys/*/activate'
CONTRADICTED = 'ANCHOR_STATEMENT', 'differently from its descriptor'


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


class WithoutAnnex(Reference):
    """A team as release 0.2.0 founded it, with one administrator and one agent."""

    def set_up(self):
        self.program = older_founder()
        self.does('ann', 'team', 'init', 'ann', '--no-passphrase')
        self.does('ann', 'dev', 'up', '--vaults', '4', env={'WITHOUT_ANNEX': '1'})
        self.does('ann', 'team', 'add', '--role', 'creator', '--group', 'agents', 'agent1=' + self.join('agent1'))
        del self.program
        os.makedirs(HOME + '/policies', exist_ok=True)
        write(policy('transit'), self.does('ann', 'policy', 'new', 'transit', '--client', 'agents'))
        self.does('ann', 'team', 'add', '--policy', policy('transit'), 'transit')


def older():
    team = WithoutAnnex()
    document = json.loads(read(policy('transit')))
    for rule in document['operations']:
        if rule['to'] != ['owner/*']:
            rule['allow'] = ['sign']
    document['operations'].append({'id': 'extra', 'to': ['owner/*'], 'allow': ['describe', 'rotate']})
    blind = write('blind.json', json.dumps(document))
    for name, file in ('described', policy('transit')), ('hidden', blind):
        team.does('ann', *CREATE, name, '--replicas', '2', '--policy', file)
    team.does('ann', 'key', 'rotate', '--key', 'hidden')
    team.does('ann', 'key', 'replicate', '--key', 'hidden', '--replicas', '3')
    time.sleep(UNCERTAINTY_S)
    team.does('ann', 'team', 'upgrade')
    team.does('agent1', 'key', 'list')
    described, hidden = (descriptor(team, 'ann', name) for name in ('described', 'hidden'))
    rotated = {**hidden, 'vaults': [entry for entry in hidden['vaults'] if stated(entry)['version'] == 2]}

    def check(key, change='nothing'):
        command = os.environ['MISDESCRIBED'], team.folder('agent1'), key, read(policy('transit')), change
        return subprocess.run(command, capture_output=True, text=True)

    works('an older key passes', check('described'))
    for change in 'name', 'type':
        refused(f'its age does not excuse another {change}', check('described', change), *CONTRADICTED)
    refused('nor another public key', check(with_public_key(described, hidden)), *CONTRADICTED)
    works('an older key passes although the agent may not describe it', check('hidden'))
    refused('but not with another public key', check(with_public_key(hidden, described)), *CONTRADICTED)
    works('it passes without a first public key', check(write('./rotated.key', canonical(rotated))))
    refused('but not with one that no vault has signed', check(with_public_key(rotated, described)),
            'agent1 may not use the key')


play({'pending': pending, 'older': older}[sys.argv[1]], end)
