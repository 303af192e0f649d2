#!/usr/bin/python3
"""What only the quorum may do to a team's key, whatever its policy allows. The argument names a scenario. TAP."""
import copy
import glob
import json
import sys
import time

from harness.desks import paused
from harness.reference import (Reference, b64, constellation, end, ok, play, policy,
                               read, said, until, write)
from harness.vault_keys import RECORDED, accepts
from harness.waiting import CODE, approve

SILENCE_S = 15  # for so long, an agent may take a vault that did not answer to be down


class Team(Reference):
    def create(self, name, kind='aes256_gcm'):
        """A key that the agents may delete, destroy and rotate."""
        self.does('agent1', 'key', 'create', '--type', kind, '--name', name, '--policy', policy('transit'))

    def create_for_ann(self, name, kind='p256', *options):
        """A key that Ann alone may delete and destroy."""
        self.does('ann', 'key', 'create', '--type', kind, '--name', name, *options)
        document = self.policy_of(name)
        document['mutability']['lifecycle_acts']['by'].append('clients/ann')
        self.by_quorum('policy', 'set', '--key', name, '--yes', self.file_of(document))

    def policy_of(self, key):
        return json.loads(self.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']

    def file_of(self, document):
        return write(self.new_name('policy'), json.dumps(document))

    def by_quorum(self, *command):
        return self.does('ann', *command, *self.approval('ann', *command))

    def states(self, key):
        return {vault['state'] for vault in json.loads(self.at('ann', 'key', 'status', '--key', key, '--json').stdout)}

    def holders(self, key):
        return [vault['vault_id'] for vault in json.loads(self.does('ann', 'key', 'status', '--key', key, '--json'))]

    def advice(self, words):
        return [piece['text'] for piece in self.status()['advice'] if words in piece['text']]

    def refuses(self, what, act, who, *command):
        done = self.at(who, *command, '--verbose')
        ok(f'{what} is refused, with the way to ask the quorum', done.returncode == 1 and '[DENIED]' not in said(done)
           and f"only the team's quorum may {act}" in said(done) and '--out' in said(done), said(done))

    def repairs(self, what, *options):
        done = self.at('ann', 'repair', '--all', *options)
        ok(f'{what}, a repair succeeds', done.returncode == 0, said(done))


def frozen_keys(team):
    for name, kind in ('shared', 'aes256_gcm'), ('whole', 'p256'):
        team.create(name, kind)
        team.does('ann', 'key', 'freeze', '--key', name)
        team.refuses(f"an agent's deletion of a frozen {kind} key", 'delete a frozen key', 'agent2', 'key', 'delete',
                     '--key', name)
        team.repairs('after that')
        ok('the key is still frozen', team.states(name) == {'frozen'}, team.states(name))
        team.by_quorum('key', 'delete', '--key', name)
        ok('the quorum deletes it', team.states(name) == {'deleted'}, team.states(name))
    team.does('ann', 'dev', 'down')
    Reference.set_up(team)
    team.refuses('after a restart, its destruction by an agent', 'destroy a key that was frozen', 'agent2', 'key',
                 'destroy', '--key', 'whole', '--yes')
    team.by_quorum('key', 'destroy', '--key', 'whole', '--yes')

    team.create('late')
    team.does('agent2', 'key', 'delete', '--key', 'late')
    done = team.at('ann', 'key', 'freeze', '--key', 'late')
    ok('a freeze after a deletion fails, and says what helps', done.returncode and 'team suspend' in said(done),
       said(done))

    team.create_for_ann('mover')
    source = team.holders('mover')[0]
    target, = (vault for vault in constellation.vaults() if not any(map(vault.startswith, team.holders('mover'))))
    team.does('ben', 'key', 'freeze', '--key', 'mover')
    move = 'key', 'hand-over', '--key', 'mover', '--from', source, '--to', target
    team.does('ann', *move)
    ok('a frozen key is handed over frozen', team.states('mover') == {'frozen'}, team.states('mover'))
    team.repairs('with a frozen source')
    team.refuses('deleting the key after its hand-over', 'delete a frozen key', 'ann', 'key', 'delete', '--key',
                 'mover')
    team.by_quorum('key', 'unfreeze', '--key', 'mover')
    team.refuses('deleting its frozen source', 'delete a frozen key', 'ann', *move, '--destroy-source', '--yes')
    team.by_quorum(*move, '--destroy-source', '--yes')


def policies(team):
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    base = team.policy_of('release')
    base['principals']['auditors']['outside'] = {'kind': 'key', 'spki_sha256': 'ab' * 32}
    base['principals']['clients']['job'] = {'kind': 'key', 'spki_sha256': 'cd' * 32}
    base['operations'][0]['to'].append('clients/job')
    base['operations'][2]['to'] = ['owner/*', 'auditors/*']
    base['quotas'] = [{'id': 'reads', 'ops': ['audit'], 'max': 1000, 'per': '1h', 'by': 'key'}]
    team.by_quorum('policy', 'set', '--key', 'release', '--yes', team.file_of(base))

    def changed(change):
        document = copy.deepcopy(base)
        change(document)
        return 'policy', 'set', '--key', 'release', '--yes', team.file_of(document)

    def inspect(document):
        return document['operations'][2]

    narrowings = {
        'the right': lambda p: inspect(p)['allow'].remove('audit'),
        "a rule's auditors": lambda p: inspect(p)['to'].remove('owner/*'),
        'an auditor': lambda p: p['principals']['auditors'].pop('outside'),
        'room in a quota': lambda p: p['quotas'][0].update(max=1),
        'room by a new quota': lambda p: p['quotas'].append({**p['quotas'][0], 'id': 'more', 'per': '1d'})}
    for what, change in narrowings.items():
        team.refuses(f'taking away {what}', 'remove or limit the right to audit', 'ben', *changed(change))
    unrecoverable = changed(lambda p: p['lifecycle'].update(recoverable=False))
    team.refuses('taking the key out of the backups', 'take a key out of the backups', 'ben', *unrecoverable)
    team.does('ben', *changed(lambda p: p['lifecycle'].pop('recoverable')))
    ok('an omission leaves it there', team.policy_of('release')['lifecycle']['recoverable'])
    team.repairs('after the refusals')
    ok('the policy is unchanged', team.policy_of('release')['lifecycle'] == base['lifecycle'] and
       team.policy_of('release')['operations'] == base['operations'])
    done = team.at('ben', *changed(lambda p: p['operations'][0]['allow'].remove('sign')))
    ok('one administrator still takes away other rights', done.returncode == 0, said(done))
    done = team.at('ben', 'key', 'disallow', '--key', 'release', '--to', 'clients/job', '--op',
                   'verify,describe,list,read_policy,rotate,audit', '--yes')
    ok('and removes a user who could audit too', done.returncode == 0, said(done))
    base = team.policy_of('release')
    team.by_quorum(*changed(narrowings['an auditor']))
    ok('the quorum removes an auditor', 'outside' not in team.policy_of('release')['principals']['auditors'])
    base = team.policy_of('release')
    team.by_quorum(*changed(lambda p: p['lifecycle'].update(recoverable=False)))
    ok('and takes a key out of the backups', not team.policy_of('release')['lifecycle']['recoverable'])


def strict_rules(team):
    agent = team.agent()
    for name, kind in ('shared', 'aes256_gcm'), ('whole', 'p256'):
        team.create(name, kind)
        team.does('ann', 'key', 'rotate', '--key', name)
    for name in 'shared', 'whole':
        ok(f'Transit retires a version of the {name} key',
           agent.put(f'keys/{name}/config', min_decryption_version=2)[0] == 200, read(agent.log))
        lowering = 'key', 'rotate', '--key', name, '--min-version', '1'
        for who in 'agent2', 'ben':
            team.refuses(f'bringing it back as {who}', 'bring back a retired version', who, *lowering)
        status, answer = agent.put(f'keys/{name}/config', min_decryption_version=1)
        ok('Transit gives the cause', status == 403 and "team's quorum" in str(answer), status, answer)
        ok('the key still rotates', agent.put(f'keys/{name}/rotate')[0] == 200, read(agent.log))
        team.repairs('after that')
        ok('the version is still retired', agent.get('keys/' + name)[1]['min_decryption_version'] == 2)
        team.by_quorum(*lowering)
        ok('the quorum brings it back', until(lambda: agent.get('keys/' + name)[1]['min_decryption_version'] == 1))

    team.does('agent2', 'key', 'delete', '--key', 'whole')
    team.refuses('an early destruction', 'destroy a key before its seven days', 'agent2', 'key', 'destroy', '--key',
                 'whole', '--yes')
    ok('status lists the destruction to come', team.advice('whole: deleted, and to be destroyed'), team.status())
    team.repairs('with a deleted key')
    team.by_quorum('key', 'destroy', '--key', 'whole', '--yes')
    ok('the quorum destroys it', not team.advice('to be destroyed'), team.status())

    team.does('ann', 'key', 'rotate', '--key', 'shared', '--min-version', '2')
    team.create_for_ann('signer', 'ed25519')
    team.does('ann', 'key', 'split', '--name', 'secret', '--generate', '32')
    team.does('ann', 'key', 'freeze', '--key', 'signer')
    spare, = json.loads(team.at('ann', 'dev', 'status', '--json').stdout)['spares']
    team.does('ann', 'constellation', 'add', spare['endpoint'], '--replace', team.holders('shared')[0], '--yes',
              *team.quorum())
    team.repairs('after a vault was replaced')
    ok('the new member has the minimum version', team.at('ann', 'drill', '--key', 'shared').returncode == 0)
    ok('and the frozen key has all its members', len(team.holders('signer')) == 4 and
       team.states('signer') == {'frozen'}, team.states('signer'))
    done = team.at('ann', 'key', 'reshare', '--key', 'secret', '--yes')
    ok('a secret is reshared', done.returncode == 0, said(done))


def transit_deletions(team):
    made, one, two = json.loads(read(RECORDED)), team.agent(), team.agent('agent2')

    def delete(name):
        return one.http('DELETE', '/v1/transit/keys/' + name)

    for name in 'chacha', 'ed25519':
        ok(f'the {name} key comes from Vault', one.put('restore/' + name, backup=made[name]['backup'])[0] == 200 and
           one.put(f'keys/{name}/config', deletion_allowed=True)[0] == 200, read(one.log))
    team.does('ann', 'key', 'freeze', '--key', 'ed25519')
    status, answer = delete('ed25519')
    ok('a frozen key is not deleted', status == 403 and 'frozen key' in str(answer), status, answer)
    team.by_quorum('key', 'unfreeze', '--key', 'ed25519')
    ok('nor are its older versions', until(lambda: accepts(one, 'ed25519', 'ed25519', made['ed25519']['results'][1])))

    with paused(list(constellation.vaults())[:1]):
        status, answer = delete('chacha')
    ok('a deletion that misses a copy fails', status >= 500, status, answer)
    time.sleep(SILENCE_S)
    ok('and is finished by repeating it', delete('chacha')[0] == 204, read(one.log))
    ok('the name is free', one.get('keys/chacha')[0] == 404 and 'chacha ' not in team.does('ann', 'key', 'list'))
    ok('status lists the key', [text for text in team.advice('deleted, and to be destroyed on') if 'chacha' in text],
       team.status())
    team.repairs('with its memo')
    acts = [json.loads(line) for line in team.does('cy', 'audit', 'read', '--all', '--json').splitlines()]
    ok('the audit names it', {act.get('member') for act in acts if act.get('op') == 'delete' and
                              act.get('key', '').startswith('chacha.deleted-')} == {'agent1'}, acts[-9:])
    team.by_quorum('key', 'restore', '--key', 'chacha')
    team.by_quorum('key', 'unfreeze', '--key', 'chacha')
    ok('the quorum restores it by its name, with its versions from Vault',
       until(lambda: accepts(two, 'chacha', 'chacha', made['chacha']['results'][-1])), read(two.log))
    ok('the agents manage it again', one.put('keys/chacha/config', deletion_allowed=False)[0] == 200, read(one.log))

    team.status()  # Ann's folder then has files that the deletion outdates.
    ok('a signing key is deleted with the keys of its versions', delete('ed25519')[0] == 204, read(one.log))
    archived, = glob.glob(team.folder('agent1') + '/keys/ed25519.key.deleted-*[0-9]')
    done = team.at('ann', 'key', 'restore', '--key', archived, '--out', 'unused')
    ok('a restore from its file names them', 'also restore' in done.stderr and 'ed25519.vault-v*' in done.stderr,
       said(done))
    told = said(team.at('ann', 'key', 'restore', '--key', 'ed25519'))
    ok('a restore by its name says that it includes them', 'unfreeze those too' in told, told)
    ok('a colleague approves that', approve(team, 'ben', CODE.search(told)[1]).returncode == 0)
    ok('no key stays deleted', not team.advice('deleted, and to be destroyed'), team.status())
    team.by_quorum('key', 'unfreeze', '--key', 'ed25519', '--key', told.split('with --key ')[1].split()[0])
    ok('and its older version verifies',
       until(lambda: accepts(two, 'ed25519', 'ed25519', made['ed25519']['results'][1])), read(two.log))

    one.put('keys/reused', deletion_allowed=True)
    one.put('keys/reused/config', deletion_allowed=True)
    ok('another key takes a freed name', delete('reused')[0] == 204 and one.put('keys/reused')[0] == 200)
    sealed = one.put('encrypt/reused', plaintext=b64(b'new'))[1]['ciphertext']
    full, = (word.strip(',:') for text in team.advice('reused.deleted-') for word in text.split()
             if word.startswith('reused.deleted-'))
    request = 'key', 'restore', '--key', full
    done = team.at('ann', *request, *team.approval('ann', *request))
    ok('the first is then restored without the name', done.returncode == 0 and 'now called reused' in said(done) and
       team.states(full) == {'frozen'}, said(done))
    ok('which stays with the second', two.put('decrypt/reused', ciphertext=sealed)[0] == 200)
    ok('the agents end cleanly', one.stop() and two.stop(), read(one.log), read(two.log))


def replaced_copies(team):
    """With four replicas in four vaults, a former copy is in the way of a new one."""
    team.create_for_ann('wide', 'p256')
    document = team.policy_of('wide')
    document['lifecycle']['replicas'] = 4
    team.by_quorum('policy', 'set', '--key', 'wide', '--yes', team.file_of(document))
    former = team.holders('wide')[0]
    team.does('ann', 'key', 'replicate', '--key', 'wide', '--replace', former, '--yes')
    team.repairs('after a replica was replaced')
    team.by_quorum('key', 'hand-over', '--key', 'wide', '--from', former, '--to', team.holders('wide')[0],
                   '--destroy-source', '--yes')
    done = team.at('ann', 'key', 'replicate', '--key', 'wide', '--replicas', '4')
    ok('the deleted copy is no holder', former not in team.holders('wide'), said(done))
    team.repairs('without a free vault')
    ok('a new replica takes the place of the deleted one', former in team.holders('wide') and
       team.states('wide') == {'active'}, team.states('wide'))
    team.does('ann', 'dev', 'down')
    team.set_up()
    ok('also after a restart', team.states('wide') == {'active'} and len(team.holders('wide')) == 4)
    done = team.at('ann', 'audit', 'verify', '--key', 'wide')
    ok('its log verifies', done.returncode == 0, said(done))


SCENARIOS = frozen_keys, policies, strict_rules, transit_deletions, replaced_copies
scenario, = (each for each in SCENARIOS if each.__name__ == sys.argv[1])
options = ('--spare', '1') if scenario is strict_rules else ()
play(lambda: scenario(Team(*options)), end)
