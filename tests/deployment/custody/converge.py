#!/usr/bin/python3
"""Whatever is frozen, missed or interrupted, a repair on the reference deployment finishes it."""
import json
import os
import signal
import subprocess
import sys

INTERRUPTED = os.path.abspath(os.environ['INTERRUPTED'])  # see interrupted.c
from harness.reference import (HOME, Failed, Reference, b64, end, ok, play, policy, read,  # noqa: E402
                               said, write)
from harness.parcel import Courier  # noqa: E402
from harness.constellation import copies, holders, replace, stop, vaults  # noqa: E402

WITH_TRANSIT_POLICY = '--policy', policy('transit')


def step(name):
    return f'"step":"{name}"'


def launch(team, who, at, fault, *args):
    env = {**os.environ, 'PLEIAD_HOME': team.folder(who), 'AT': at, 'FAULT': fault}
    return subprocess.Popen([INTERRUPTED, *args], env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)


def finish(process):
    output = process.communicate()[0]
    return process.returncode, output


def interrupt(team, who, at, fault, *args):
    """The exit status and output of a command with this fault."""
    return finish(launch(team, who, at, fault, *args))


def meanwhile(team, who, at, args, action):
    """The same for a command that waits at a round of requests until `action` has run."""
    process = launch(team, who, at, 'stop', *args)
    if not os.WIFSTOPPED(os.waitpid(process.pid, os.WUNTRACED)[1]):
        raise RuntimeError(f'{args} did not reach {at}: {process.stdout.read()}')
    try:
        action()
    finally:
        process.send_signal(signal.SIGCONT)
    return finish(process)


def create(team, kind, *options, who='ann'):
    name = team.new_name(kind.replace('_', '-'))
    team.does(who, 'key', 'create', '--type', kind, '--name', name, *options)
    return name


def repairs(team, who, what, *keys):
    for options in [('--key', key) for key in keys] or [('--all',)]:
        done = team.at(who, 'repair', *options)
        ok(what, done.returncode == 0, said(done))


def states(team, key):
    """Of the copies at the vaults that the key's record names."""
    team.does('ann', 'key', 'list')
    return sorted(str(copy.get('state')) for copy in copies(key))


def handle_of(key):
    file = json.loads(read(f'{HOME}/keys/{key}.key'))
    return file.get('descriptor', file)['vaults'][0]['handle']


def has_states(team, what, key, **counts):
    found = states(team, key)
    ok(what, found == sorted(state for state, n in counts.items() for _ in range(n)), found)


def signs(team, key, who='ann'):
    return team.at(who, 'sign', '--key', key, input='text').returncode == 0


def is_well(team, what):
    problems = [advice for advice in team.status()['advice'] if 'backup' not in json.dumps(advice)]
    ok(what, not problems, problems)


def unfreeze(team, key):
    command = 'key', 'unfreeze', '--key', key
    team.does('ann', *command, *team.approval('ann', *command))


def start_vaults(team):
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')


def frozen(team):
    signer, wrapper = create(team, 'ed25519'), create(team, 'aes256_gcm')
    blob = team.does('ann', 'wrap', '--key', wrapper, input='a secret')
    team.does('ann', 'key', 'freeze', '--key', f'{signer},{wrapper}')
    for who, vault in zip(('maintainer', 'ben', 'maintainer'), holders(signer)):
        replace(vault)
        repairs(team, who, f"{who}'s repair replaces a member of each frozen key")
        for key in signer, wrapper:
            has_states(team, 'all four members are frozen', key, frozen=4)
    ok('the key does not sign', not signs(team, signer))
    unfreeze(team, signer)
    unfreeze(team, wrapper)
    ok('it signs once it is unfrozen', signs(team, signer))
    ok('the other one decrypts', team.does('ann', 'unwrap', '--key', wrapper, input=blob) == 'a secret')
    is_well(team, 'nothing is left to do')
    team.does('ann', 'key', 'split', '--name', 'password', input='a secret')
    team.does('ann', 'key', 'freeze', '--key', signer)
    replace(old := holders(signer)[0])
    texts = [piece['text'] for piece in team.status()['advice']]
    ok('without a restore, status speaks of none', any('copies it as frozen' in text for text in texts) and
       not any('unfrozen' in text for text in texts), texts)
    repairs(team, 'ben', 'a repair rebuilds a share too')
    done = team.at('ann', 'key', 'status', '--key', 'password')
    ok('no warning names its replaced vault', done.returncode == 0 and old[:8] not in done.stderr, said(done))


def missed(team):
    shared, behind, whole = create(team, 'ed25519'), create(team, 'ed25519'), create(team, 'p256')
    away, lost = holders(whole)[:2]
    stop(away)
    team.does('ann', 'key', 'rotate', '--key', behind)
    for key in shared, whole:
        team.at('ann', 'key', 'freeze', '--key', key)
    start_vaults(team)
    team.does('ann', 'key', 'freeze', '--key', behind)
    replace(lost)
    done = team.at('maintainer', 'repair', '--all')
    left = ' '.join(line for line in said(done).splitlines() if 'has missed `pleiad key freeze`' in line)
    ok('the maintainer reports the freezes that it cannot finish',
       shared in left and whole in left and behind not in left, said(done))
    has_states(team, 'it replaces a member although another has missed the freeze', shared, frozen=3, active=1)
    has_states(team, 'and so a replica', whole, frozen=2, active=1)
    has_states(team, 'a frozen member catches up with a rotation, and deals', behind, frozen=4)
    ok('the member that missed the freeze does not sign with the new one', not signs(team, shared))
    repairs(team, 'ben', "an administrator's repair finishes the freezes")
    has_states(team, 'all members are then frozen', shared, frozen=4)


def frozen_replica(team):
    key = create(team, 'p256')
    away, *others = holders(key)
    stop(away)
    team.does('ann', 'key', 'rotate', '--key', key)
    start_vaults(team)
    team.does('ann', 'key', 'freeze', '--key', key)
    repairs(team, 'maintainer', 'a frozen replica catches up with a rotation', key)
    has_states(team, 'it stays frozen', key, frozen=3)
    ann = Courier(team, 'ann', {name: vault['endpoint'] for name, vault in vaults().items()})
    path = 'keys/' + handle_of(key)
    proof = {'shown': ann.call(others[0], path)['statement'], 'shown_by': ann.call(others[0], 'identity')['key_list']}
    for what, request in (('a new version', {}), ('a numbered one', {'version': 3}),
                          ('one that no holder shows', {'version': 3, **proof}),
                          ('another minimum version', {'min_version': 2, **proof})):
        try:
            answer = ann.call(away, path + '/rotate', request)
        except Failed as failure:
            answer = failure.text
        ok(f'it refuses {what}', 'it is frozen' in answer or 'rotate-version' in answer, answer)
    versions = [ann.call(vault, path)['statement']['statement']['version'] for vault in holders(key)]
    ok('every replica has two versions', versions == [2, 2, 2], versions)


def missed_policy(team):
    keys = {create(team, 'ed25519'): 'sign', create(team, 'aes256_gcm'): 'wrap'}
    signer, wrapper = keys
    blob = team.does('ann', 'wrap', '--key', wrapper, input='a secret')
    for key, op in keys.items():
        allow = 'key', 'allow', '--key', key, '--to', 'agent1', '--op', op
        team.does('ann', *allow, *team.approval('ann', *allow))
    ok('the agent signs', signs(team, signer, 'agent1'))
    away, lost = holders(signer)[:2]
    stop(away)
    for key, op in keys.items():
        team.at('ann', 'key', 'disallow', '--key', key, '--to', 'agent1', '--op', op)
    start_vaults(team)
    replace(lost)
    done = team.at('maintainer', 'repair', '--all')
    ok('the maintainer finishes the narrowings that holds name', done.returncode == 0, said(done))
    for key in keys:
        has_states(team, 'it replaces a member although another has missed one', key, active=4)
        ok('the record names the new member', lost not in holders(key), said(done))
    ok('that member has the narrower policy', not signs(team, signer, 'agent1') and signs(team, signer))
    ok('the other key decrypts', team.does('ann', 'unwrap', '--key', wrapper, input=blob) == 'a secret')
    is_well(team, 'nothing is left to do')


def ceremonies(team):
    faults = ('deal', 'OUTCOME_UNKNOWN'), ('certify', 'WITNESSES_AWAY'), ('commit', 'OUTCOME_UNKNOWN')
    keys, overtaken = [create(team, 'ed25519') for _ in faults], create(team, 'ed25519')
    status, output = interrupt(team, 'maintainer', step('commit'), 'die', 'key', 'reshare', '--key', overtaken)
    ok('a maintainer does not reshare a healthy key', status == 1 and 'DENIED' in output, output)
    replace(holders(overtaken)[0])
    for key, (at, fault) in zip(keys, faults):
        status, output = interrupt(team, 'ann', step(at), fault, 'repair', '--key', key)
        ok(f'a repair survives {fault} in the step {at}', status == 0, output)
        has_states(team, 'the key has its members', key, active=4)
    team.does('ann', 'identity', 'new', '--no-passphrase', '--out', 'dee.pem')
    status, output = meanwhile(team, 'cy', step('deal'), ('repair', '--key', overtaken), lambda: team.does(
        'ann', 'team', 'add', '--role', 'admin', 'dee=dee.pem.pub', *team.quorum()))
    ok('and a change of administrators', status == 0, output)


def slow_disks(team):
    """Every kind of ceremony, with vaults that are too slow to confirm each of its steps."""
    steps = 'open', 'deal', 'certify', 'vote', 'commit'
    keys = {at: create(team, 'ed25519') for at in steps}
    replace(holders(keys['open'])[0])
    for at, key in keys.items():
        for command, name in ((('repair', '--key'), key), (('key', 'rotate', '--fresh', '--key'), key),
                              (('key', 'create', '--type', 'ed25519', '--name'), 'new-' + at)):
            status, output = interrupt(team, 'ann', step(at), 'slow', *command, name)
            ok(f'{" ".join(command[:2])} survives slow disks in the step {at}', status == 0, output)
            ok('and the key signs', signs(team, name))
    status, output = interrupt(team, 'ann', step('vote'), 'slow 1', 'key', 'rotate', '--fresh', '--key', keys['vote'])
    ok('a lost answer does not hide that the other votes were withheld', status == 0, output)


def frozen_midway(team):
    """The key is frozen after the first vote for a new member."""
    key, missed_key = create(team, 'ed25519'), create(team, 'ed25519')
    before = set(vaults())
    replace(holders(key)[0])
    successor, = set(vaults()) - before
    for name in key, missed_key:
        interrupt(team, 'ann', step('vote'), 'cut 1', 'repair', '--key', name)
    team.at('ann', 'key', 'freeze', '--key', key)
    repairs(team, 'maintainer', 'the maintainer finishes the reshare', key)
    has_states(team, 'its members are frozen', key, frozen=4)

    stop(successor)
    team.at('ann', 'key', 'freeze', '--key', missed_key)
    start_vaults(team)
    done = team.at('maintainer', 'repair', '--key', missed_key)
    ok('it does not if the new member has missed the freeze',
       done.returncode and successor not in holders(missed_key) and 'pleiad key freeze' in said(done), said(done))
    repairs(team, 'ben', "an administrator's repair freezes that member, and finishes", missed_key)
    has_states(team, 'these members are frozen too', missed_key, frozen=4)
    for name in key, missed_key:
        unfreeze(team, name)
        ok('the key signs once it is unfrozen', signs(team, name))


def users(team):
    key, agent = create(team, 'ed25519'), team.agent()
    served = create(team, 'ed25519', *WITH_TRANSIT_POLICY, who='agent1')
    ok('the agent signs', agent.put('sign/' + served, input=b64(b'text'))[0] == 200)
    for name in key, served:
        ok('a reshare dies after the votes, with its lease',
           interrupt(team, 'ben', step('commit'), 'die', 'key', 'reshare', '--key', name)[0] == 9)
    ok('a command finishes it, and signs', signs(team, key))
    answer = agent.put('sign/' + served, input=b64(b'text'))
    ok('so does an agent', answer[0] == 200, answer)

    other = team.agent('agent2')
    agent.put('keys/orders')
    for rotator in other, agent, other:
        rotator.put('keys/orders/rotate')
    wanted = json.loads(read(f'{HOME}/agent2/keys/orders.key.wanted'))
    ok("the second agent records its rotations of the first one's key", wanted.get('wanted', wanted)['version'] == 4,
       wanted)


def cut_creation(team, name, active):
    """Returns the options that name the key, which has so many active members and no name yet."""
    interrupt(team, 'cy', '/activate', f'cut {active}', 'key', 'create', '--type', 'ed25519', '--name', name)
    pending = json.loads(read(f'{HOME}/cy/keys/{name}.key.pending'))
    return '--descriptor', write(f'unnamed-{name}.key', json.dumps(pending.get('descriptor', pending)))


def unnamed_states(team, unnamed):
    shown = team.at('ann', 'key', 'status', '--json', *unnamed)
    return {copy['vault_id']: copy['state'] for copy in json.loads(shown.stdout)}


def creations(team):
    for reached, who in (1, 'ann'), (3, 'maintainer'):
        name = team.new_name('cut')
        interrupt(team, 'cy', '/activate', f'cut {reached}', 'key', 'create', '--type', 'ed25519', '--name', name)
        repairs(team, who, f"{who}'s repair finishes a creation that has activated {reached} of 4 members")
        has_states(team, 'all are active', name, active=4)

    command = 'key', 'create', '--type', 'ed25519', '--name', 'halved', *WITH_TRANSIT_POLICY
    interrupt(team, 'agent1', '/activate', 'cut 2', *command)
    done = team.at('agent2', *command)
    ok('another agent does not name a key that has two prepared members', 'only 2 members' in said(done), said(done))
    repairs(team, 'maintainer', 'the maintainer finishes that creation')
    has_states(team, 'all are active', 'halved', active=4)

    unnamed = cut_creation(team, 'stopped', 2)
    frozen = team.at('ann', 'key', 'freeze', *unnamed)
    repaired = team.at('maintainer', 'repair', '--all')
    found = list(unnamed_states(team, unnamed).values())
    ok('no repair activates members that have missed the freeze of a key without a name',
       found.count('frozen') >= 2 and 'active' not in found, found, *map(said, (frozen, repaired)))
    team.does('ann', 'team', 'add', '--role', 'user', 'dee=' + team.join('dee'), *team.quorum())
    ann = Courier(team, 'ann', {name: vault['endpoint'] for name, vault in vaults().items()})
    first_round = {'data': 'dGV4dA', 'operation': 'A' * 22, 'round': 1}
    path, refusals = 'keys/' + json.loads(read(unnamed[1]))['vaults'][0]['handle'], []
    for vault, state in unnamed_states(team, unnamed).items():
        if state != 'frozen':
            ann.call(vault, path + '/activate', {})
            try:  # a command would report the refusal of only one member, which may be a frozen one
                Courier(team, 'cy', ann.endpoints).call(vault, path + '/sign', first_round)
            except Failed as failure:
                refusals.append(failure.text)
    ok('the hold outlasts a change of the roster, and stops those members when somebody activates them',
       frozen.returncode == 0 and ['has missed a freeze' in text for text in refusals] == [True, True], refusals)
    done = team.at('cy', 'sign', '--key', unnamed[1], input='text')
    ok('so the key does not sign',
       done.returncode == 1 and list(unnamed_states(team, unnamed).values()).count('frozen') == 2, said(done))


def dropping(team):
    """Those who repair may drop a prepared member, but no active one."""
    def drops(who, vault, **request):
        try:
            return bool(Courier(team, who, endpoints).call(vault, path, request, method='DELETE'))
        except Failed as failure:
            if 'denied' not in failure.text:
                raise
            return False

    unnamed = cut_creation(team, 'cut', 3)
    endpoints = {name: vault['endpoint'] for name, vault in vaults().items()}
    path = 'keys/' + json.loads(read(unnamed[1]))['vaults'][0]['handle']
    active = [vault for vault, state in unnamed_states(team, unnamed).items() if state == 'active']
    prepared, = set(endpoints) - set(active)
    for who in 'ann', 'maintainer':
        ok(f'{who} drops no active member', not drops(who, active[0], prepared=True))
    ok('an agent drops no prepared member', not drops('agent1', prepared, prepared=True))
    ok('nor does an ordinary deletion', not drops('ann', prepared))
    ok('the maintainer does', drops('maintainer', prepared, prepared=True))
    repairs(team, 'maintainer', 'and finishes the creation')
    ok('the key signs', signs(team, 'cut', 'cy'))


def silent_members(team):
    unnamed = cut_creation(team, 'stopped', 2)
    team.at('ann', 'key', 'freeze', *unnamed)
    output = interrupt(team, 'maintainer', '', 'lose "state":"frozen"', 'repair', '--all')[1]
    found = list(unnamed_states(team, unnamed).values())
    ok('no repair activates members while those that were frozen are silent',
       found.count('frozen') == 2 and 'active' not in found, found, output)

    for name, leave in ('away', stop), ('lost', replace):
        unnamed = cut_creation(team, name, 1)
        active, = [vault for vault, state in unnamed_states(team, unnamed).items() if state == 'active']
        leave(active)
        done = team.at('maintainer', 'repair', '--all')
        ok(f'a creation is finished although its only active member is {name}', signs(team, name, 'cy'), said(done))
        start_vaults(team)


def passing_over(team):
    victim = next(iter(vaults()))
    status, output = meanwhile(team, 'agent1', '/activate', (
        'key', 'create', '--type', 'aes256_gcm', '--name', 'data', *WITH_TRANSIT_POLICY), lambda: stop(victim))
    ok('a creation passes over a vault that stops before its activation', status == 0, output)
    team.does('agent1', 'key', 'rotate', '--key', 'data')
    start_vaults(team)
    repairs(team, 'maintainer', 'the maintainer activates that member, which has also missed a rotation')
    has_states(team, 'the key has four members', 'data', active=4)

    def stop_target():
        with open('next-vault', 'rb') as file:
            stop(file.read().hex())

    status, output = meanwhile(team, 'agent1', '"parcel"', (
        'key', 'create', '--type', 'p256', '--name', 'whole', *WITH_TRANSIT_POLICY), stop_target)
    ok('and over the target of a replica', status == 0 and len(holders('whole', team.folder('agent1'))) == 2, output)
    start_vaults(team)
    repairs(team, 'maintainer', 'the maintainer makes that replica')
    has_states(team, 'the key has three', 'whole', active=3)
    is_well(team, 'nothing is left to do')


def outsider(key):
    return next(vault for vault in vaults() if vault not in holders(key))


def declarations(team):
    """One administrator has a source forget a vault of the roster only with that vault's word."""
    def word_of(vault, about):
        challenge = ann.call(source, f'keys/{handle_of(key)}?frozen')['challenge']
        return {'shown': ann.call(vault, f'keys/{handle_of(about)}?frozen={challenge}')['statement'],
                'shown_by': ann.call(vault, 'identity')['key_list']}

    def declare(proof):
        request = {'offer': ann.call(target, 'import-key'), 'vault_id': target, 'replaces': [gone], **proof}
        try:
            return 'parcel' in ann.call(source, f'keys/{handle_of(key)}/replicate', request)
        except Failed as failure:
            if 'replica-declaration' not in failure.text:
                raise
            return False

    ann = Courier(team, 'ann', {name: vault['endpoint'] for name, vault in vaults().items()})
    key = create(team, 'p256')
    (source, gone, third), target = holders(key), outsider(key)
    other = create(team, 'p256', '--vault', gone)
    team.does('ann', 'key', 'freeze', '--key', other)
    ann.call(third, f'keys/{handle_of(key)}/freeze', {})
    ok('an active copy is not declared gone', not declare({}) and not declare(word_of(gone, key)))
    ok("nor with another key's frozen copy", not declare(word_of(gone, other)))
    ok("nor with another vault's", not declare(word_of(third, key)))
    ann.call(gone, f'keys/{handle_of(key)}/freeze', {})
    ok('a frozen one is', declare(word_of(gone, key)))


def placement(team):
    moved = create(team, 'p256')
    team.does('ben', 'key', 'list')
    status, output = meanwhile(team, 'ann', '?copies', ('repair', '--all'), lambda: team.does(
        'ben', 'key', 'hand-over', '--key', moved, '--from', holders(moved)[0], '--to', outsider(moved)))
    ok("a repair follows a colleague's move", status == 0 and 'KEY_EXISTS' not in output, output)
    has_states(team, 'and leaves the new holder alone', moved, active=3)

    key = create(team, 'p256', *WITH_TRANSIT_POLICY, who='agent1')
    team.does('ann', 'key', 'list')
    team.does('ann', 'key', 'hand-over', '--key', key, '--from', holders(key)[0], '--to', outsider(key))
    team.does('ann', 'repair', '--all')
    team.does('agent1', 'key', 'rotate', '--key', key)
    replace(holders(key)[0])  # the only holder that knows of the move
    repairs(team, 'maintainer', "a former copy that an agent's record forgets is no obstacle")
    has_states(team, 'the lost replica is replaced', key, active=3)
    is_well(team, 'nothing is left to do')


def main(scenario):
    globals()[scenario](Reference())


play(lambda: main(sys.argv[1]), end)
