#!/usr/bin/env python3
"""A threshold P-256 key outlives 64 rotations, on the reference deployment. TAP."""
import json
import time

from harness import reference, simulator_control
from harness.agents import b64
from harness.reference import CUSTODIANS, Reference, ok, play, refused, said, skip, works

KEY = '--key', 'ca'
ROTATE = 'key', 'rotate', *KEY
DAY_S = 24 * 3600


def versions(team):
    """The oldest and the newest version, if all members agree on them."""
    described = json.loads(team.does('ann', 'key', 'describe', *KEY, '--json'))
    (listed,) = {tuple(version['version'] for version in member['versions']) for member in described
                 if 'versions' in member}
    return min(listed), max(listed)


def status(team):
    return ' '.join(said(team.at('ann', 'status')).split())


def signs(team, version):
    return team.at('agent1', 'sign', *KEY, '--key-version', str(version), input='text').returncode == 0


def with_quorum(team, *options):
    return team.at('ann', *ROTATE, *options, *team.approval('ann', *ROTATE, *options))


def stolen_agent(team, agent):
    assert agent.put('keys/ca', type='ecdsa-p256')[0] == 200
    assert all(agent.put('keys/ca/rotate')[0] == 200 for _ in range(63))
    code, answer = agent.put('keys/ca/rotate')
    ok('a full key names the retirement that it needs', code == 400 and '--min-version 2' in str(answer), answer)
    ok('and so does the status', '--min-version N' in status(team), status(team))
    assert agent.put('keys/ca/config', min_decryption_version=64)[0] == 200
    code, answer = agent.put('keys/ca/rotate')
    ok('an agent cannot drop what it has just retired', code == 400 and 'seven days' in str(answer), answer)
    refused('nor can one administrator', team.at('ben', *ROTATE, '--fresh'), 'seven days', '--out')
    ok('the status says when there is room', 'no room for a fresh version until' in status(team), status(team))
    works('the quorum brings version 1 back', with_quorum(team, '--min-version', '1'))
    ok('and it signs', signs(team, 1) and versions(team) == (1, 64))


def quorum(team):
    team.does('ann', *ROTATE, '--min-version', '10')
    approval = team.approval('ann', *ROTATE, '--fresh')
    shown = said(team.at('cy', 'approval', 'show', approval[1]))
    ok('approvers read what is dropped', 'drop for good the retired versions below 2' in shown, shown)
    works('the quorum gets a fresh version at once', team.at('ann', *ROTATE, '--fresh', *approval))
    ok('which drops only version 1', versions(team) == (2, 65) and signs(team, 65), versions(team))
    refused('a dropped version cannot come back', team.at('ann', *ROTATE, '--min-version', '1'), 'at least 2')
    works('but the next one can', with_quorum(team, '--min-version', '2'))
    ok('and signs', signs(team, 2) and not signs(team, 1))
    works('the key has an attestation', team.at('ann', 'key', 'attest', *KEY, '--out', 'ca.attestation'))
    works('which verifies', team.at('ann', 'key', 'verify-attestation', 'ca.attestation'))
    works('the drill passes', team.at('agent1', 'drill', *KEY))
    team.does('ann', *ROTATE, '--min-version', '20')


def restart(team):
    """The development registry renews its certificate only when it starts."""
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')


def unattended(team, agent):
    simulator_control.skip(8 * DAY_S)
    restart(team)
    works('after seven days one administrator rotates', team.at('ben', *ROTATE))
    ok('and the status has no note', 'fresh' not in status(team), status(team))
    assert agent.stop()
    agent = team.agent()
    ok('and so does an agent', agent.put('keys/ca/rotate')[0] == 200 and versions(team) == (4, 67))
    days = []
    for newest in range(68, 88):
        days.append(agent.put('keys/ca/config', min_decryption_version=max(20, newest - 55)))
        days.append(agent.put('keys/ca/rotate'))
        simulator_control.skip(DAY_S + 3600)
        time.sleep(15)  # the vaults renew the TLS certificates that the jump has expired
    failed = [(step, answer) for step, (code, answer) in enumerate(days) if code != 200]
    ok('daily rotation with daily retirement goes on', not failed and versions(team) == (24, 87), *failed[:3])
    ok('and the key signs', agent.put('sign/ca', input=b64(b'text'))[1].get('key_version') == 87)


def restored(team):
    restart(team)
    team.does('ann', 'constellation', 'backup', 'backups')
    team.does('ann', 'dev', 'up', *[word for number in '1234' for word in ('--replace', number)])
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.join('ben')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    team.does('ann', 'repair', '--all')
    team.join('agent1')
    works('a key that is restored from a backup rotates', team.at('ann', *ROTATE))
    ok('and its members agree on what is dropped', versions(team) == (25, 88) and signs(team, 88), versions(team))


def replaced(team):
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', '6')
    works('a lost member is replaced', team.at('ann', 'repair', '--all'))
    done = team.at('ben', *ROTATE)
    ok('the new one counts its own seven days', done.returncode and 'seven days' in said(done), said(done))
    works('and the quorum need not wait', with_quorum(team, '--fresh'))


def test():
    team = Reference()
    team.does('ann', 'team', 'set', '--p256', 'threshold', *team.quorum())
    agent = team.agent()
    stolen_agent(team, agent)
    quorum(team)
    if not simulator_control.IS_SIMULATED:
        return skip('the time after seven days', 'moving the clocks needs the simulator')
    unattended(team, agent)
    restored(team)
    replaced(team)


play(test, reference.end)
