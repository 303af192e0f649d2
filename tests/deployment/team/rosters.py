#!/usr/bin/python3
"""Which rosters vaults and desks accept. The test signs its own, and sends them with curl."""
import copy
import glob
import json
import shutil
import signal

from harness.desks import (ANNEX, annex_entry, at, chain_at, change, digest, does, end, found, http, join, ok, paused,
                           play, pleiad, read, refused, said, send, serial_at, signed, until, vaults, write)


def after(roster, **changes):
    basis = digest(roster) if roster['new_basis'] else roster['basis']
    return {**copy.deepcopy(roster), 'serial': roster['serial'] + 1, 'previous': [digest(roster)], 'basis': basis,
            'new_basis': False, **changes}


def everyone():
    return list(vaults().values())


def newest(vault):
    return chain_at(vault)[-1]['roster']


def put(vault, roster):
    return http(vault['endpoint'], '/v1/team/roster', roster).get('code')


def has_everywhere(roster):
    return all(newest(vault) == roster for vault in everyone())


def vault_refuses():
    vault = everyone()[0]
    old = chain_at(vault)[-1]
    change('add', join('dan'))
    now = newest(vault)
    harmless = after(now, replicas=2)
    coup = after(now, quorum=1, new_basis=True, members=[{**m, 'role': 'admin'} for m in now['members']])
    altered = {**signed(harmless, 'ann', 'ben'), 'roster': after(now, replicas=1)}
    later = {**ANNEX, 'later': 1}
    annexed = signed(after(now, policies=[annex_entry(later)]), 'ann', 'ben')
    for name, roster, code in [
        ('that drops the annex', signed(after(now, policies=[], new_basis=True), 'ann', 'ben'), 'roster-annex'),
        ('with two annexes', signed(after(now, policies=now['policies'] * 2), 'ann', 'ben'), 'roster-annex'),
        ('without the annex that it names', annexed, 'roster-annex'),
        ('with another annex than it names', {**annexed, 'annex': ANNEX}, 'roster-annex'),
        ('whose annex has an unknown member', {**annexed, 'annex': later}, 'roster-annex'),
        ('altered after it was signed', altered, 'roster-forged'),
        ('that nobody signed', signed(harmless), 'roster-quorum'),
        ('that one administrator signed twice', signed(harmless, 'cy', 'cy'), 'roster-quorum'),
        ('whose second signer is no administrator', signed(harmless, 'cy', 'dan'), 'roster-quorum'),
        ('that only its own quorum signed', signed(coup, 'cy', 'dan'), 'roster-quorum'),
        ('that its own quorum did not sign', signed({**coup, 'quorum': 3}, 'ann', 'ben'), 'roster-quorum'),
        ('that hides a change of administrators', signed({**coup, 'new_basis': False}, 'ann', 'ben'), 'roster-form'),
        ('that is replayed', old, 'roster-stale'),
        ('that rivals its own', signed({**now, 'replicas': 1}, 'ann', 'ben'), 'roster-fork'),
        ('that follows such a rival', signed(after({**now, 'replicas': 1}), 'ann', 'ben'), 'roster-fork'),
        ('that follows unknown administrators', signed(after(coup), 'ann', 'ben'), 'roster-gap'),
        ('of another team', signed({**harmless, 'team': 'ab' * 32}, 'ann', 'ben'), 'roster-team'),
    ]:
        answer = put(vault, roster)
        ok(f'a vault refuses a roster {name}', answer == code, answer)
    ok('none of them has changed anything', has_everywhere(now))
    ok('it accepts one that the quorum signed', put(vault, signed(harmless, 'ann', 'ben')) is None)
    until(lambda: has_everywhere(harmless))
    ok('and passes it on, and desks follow', f'roster  {harmless["serial"]} ' in does('cy', 'team', 'show'))


def annex():
    endpoint = everyone()[0]['endpoint']
    later = {**ANNEX, 'holds': {}, 'strict': True, 'numbered_holds': True, 'later': 1}
    known, unknown = (http(endpoint, '/v1/team/annexes/' + annex_entry(each)['sha256']) for each in (ANNEX, later))
    ok('a vault serves the annex, and no other', known == ANNEX and unknown['code'] == 'roster-none')
    refused('no command withdraws it', at('ann', 'team', 'remove', '--policy', 'pleiad.annex'), 'reserved')
    shutil.copytree('cy', 'ahead')
    name, = glob.glob('ahead/rosters.*.json')
    chain = chain_at(everyone()[0])
    chain.append(signed(after(chain[-1]['roster'], name='later', policies=[annex_entry(later)]), 'ann', 'ben'))
    write(name, json.dumps({'rosters': chain}))
    refused('nobody signs without the annex', at('ahead', 'team', 'set', '--replicas', '1'),
            'names is missing; copy the files annex')
    write(f'ahead/annex.{annex_entry(later)["sha256"]}.json', json.dumps(later))
    refused('or with one from a later release', at('ahead', 'team', 'set', '--replicas', '1'), 'this release lacks')
    ok('which a reader accepts', 'team    later' in does('ahead', 'team', 'show'))


def requests():
    asked = at('dan', 'team', 'add', '--role', 'admin', 'dan', '--out', 'mine.json')
    refused('a request is not in force before the quorum signs', at('dan', 'team', 'apply', 'mine.json'),
            '2 more of ann, ben, cy')
    ok('it is shown as a difference', 'dan' in asked.stderr and 'ADMINISTRATOR' in asked.stderr, said(asked))
    excess = at('ben', 'team', 'set', '--replicas', '5', '--out', 'excess.json')
    ok('there cannot be more replicas than vaults',
       excess.returncode == 2 and 'exceeds the number of vaults' in excess.stderr, said(excess))
    pleiad('team', 'set', '--replicas', '1', '--out', 'other.json')
    refused('a user signs no other', at('dan', 'approval', 'sign', '--yes', 'other.json'), 'TEAM_ROLE')
    lying = json.loads(read('mine.json'))
    lying['current']['roster']['members'] = lying['next']['roster']['members']
    lying['current']['proofs'] = []
    refused('nobody signs a request that hides its difference',
            at('ben', 'approval', 'sign', '--yes', write('lying.json', json.dumps(lying))), 'ROSTER_')
    does('ben', 'approval', 'sign', '--yes', 'mine.json', '--out', 'one.json')
    does('cy', 'approval', 'sign', '--yes', 'one.json', '--out', 'two.json')
    change('set', '--replicas', '3')
    refused('a signed request is void once the roster has changed', at('dan', 'team', 'apply', 'two.json'),
            'ROSTER_FORK', 'make the change again')
    refused('and is not signed any more', at('ann', 'approval', 'sign', '--yes', 'one.json'), 'ROSTER_STALE')
    refused('the quorum cannot exceed the administrators', at('ann', 'team', 'remove', 'ben', 'cy'), 'quorum exceeds')


def absent_vault():
    *present, away = everyone()
    roster = newest(away)
    with paused([away['vault_id']]):
        for quorum in 1, 2, 2:
            roster = after(roster, quorum=quorum, new_basis=quorum != roster['quorum'])
            for vault in present:
                put(vault, signed(roster, 'ann', 'ben'))
    ok('a vault that was away for three rosters catches up', until(lambda: has_everywhere(roster)))
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'after', '--replicas', '4')


def split_vaults():
    """Each half of the vaults logs another successor while it hears nothing of the other half."""
    a, b, c, d = everyone()
    now = newest(a)
    first, second = (signed(after(now, name=name), 'ann', 'ben') for name in ('first', 'second'))
    send(signal.SIGSTOP, c, d)
    answers = [put(a, first), put(b, first)]
    with paused([a['vault_id'], b['vault_id']]):
        send(signal.SIGCONT, c, d)
        answers += [put(c, second), put(d, second)]
    return None if any(answers) else {digest(first['roster']), digest(second['roster'])}


def tie():
    rivals = until(split_vaults)
    change('set', '--replicas', '4')
    ended = newest(everyone()[0])
    ok('a tie ends with a roster that names both rivals', has_everywhere(ended) and set(ended['previous']) == rivals,
       rivals, ended['previous'])
    until(lambda: at('ann', 'constellation', 'status').returncode == 0)
    ok('and the vaults serve again', at('ann', 'key', 'rotate', '--key', 'after').returncode == 0)


def desk_refuses():
    shutil.copytree('cy', 'copy')
    name, = glob.glob('copy/rosters.*.json')
    chain = json.loads(read(name))
    last = chain['rosters'][-1]['roster']
    chain['rosters'].append(signed(after(last, replicas=1), 'cy'))
    write(name, json.dumps(chain))
    refused('a desk names a stored roster that lacks the quorum', at('copy', 'team', 'show'), name, 'ROSTER_QUORUM')
    ok('the invitation replaces it', 'member  cy' in does('copy', 'join', 'invitation.json'))
    invitation = json.loads(read('invitation.json'))
    invitation['chain']['rosters'][-1]['roster']['replicas'] = 1
    refused('an altered invitation is refused',
            at('new', 'join', write('altered.json', json.dumps(invitation)), '--no-passphrase'), 'ROSTER_FORGED')
    invitation = json.loads(read('invitation.json'))
    invitation['files'][0]['path'] = '../outside'
    refused('so is one with a file outside the folder',
            at('new', 'join', write('altered.json', json.dumps(invitation)), '--no-passphrase'), 'TEAM_INVITATION')


def restart():
    before = [chain_at(vault) for vault in everyone()]
    pleiad('dev', 'down')
    pleiad('dev', 'up')
    ok('the rosters outlast a restart', [chain_at(vault) for vault in everyone()] == before)
    join('late')
    ok('the first invitation still leads to the newest roster',
       f'roster  {serial_at(everyone()[0])} ' in does('late', 'team', 'show'))


def test():
    found('--witnesses')
    for case in vault_refuses, annex, requests, absent_vault, tie, desk_refuses, restart:
        case()


play(test, end)
