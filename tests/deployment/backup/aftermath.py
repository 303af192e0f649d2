#!/usr/bin/python3
"""After a restore, the status names what is left to do, and each remedy works and lasts."""
import json
import sys

from losses import Team, encrypt, has_value, put
from harness.reference import APP, end, ok, play, policy as approved, said, until, write
from harness.constellation import vaults


def restore(team, lost=4):
    team.lose(list(vaults())[:lost])
    team.recover()
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    repair(team)
    team.follow_restore()


def repair(team):
    return [team.at(who, 'repair', '--all') for who in ('maintainer', 'ann', 'ben')]


def by_quorum(team, *command, option='--request'):
    return team.at('ann', *command, *team.approval('ann', *command, option=option))


def unfreeze(team, key):
    return by_quorum(team, 'key', 'unfreeze', '--key', key, option='--out')


def right(verb, key, who):
    return 'key', verb, '--key', key, '--to', who, '--op', 'sign'


def signs(team, who, key):
    return team.at(who, 'sign', '--key', key, input='text').returncode == 0


def advises(team, key, text):
    status = team.at('ann', 'status').stdout
    ok(f'the status says of {key}: {text}', any(key in line and text in line for line in status.splitlines()), status)


def keep_policy(team, key):
    """Returns the command that gives the key its present policy again."""
    document = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
    return 'policy', 'set', '--key', key, write(key + '.json', json.dumps(document)), '--yes'


def policy(lost=4):
    team = Team()
    for key in 'narrowed', 'widened', 'chosen', 'paused', 'dropped':
        team.create('ann', key)
    for key, who in ('narrowed', 'agent1'), ('narrowed', 'agent2'), ('chosen', 'agent1'):
        by_quorum(team, *right('allow', key, who), option='--out')
        ok(f'{who} signs with {key}', signs(team, who, key))
    team.back_up()
    saved = keep_policy(team, 'chosen')
    for key, who in ('narrowed', 'agent1'), ('narrowed', 'agent2'), ('chosen', 'agent1'):
        team.does('ann', *right('disallow', key, who))
    by_quorum(team, *right('allow', 'widened', 'agent1'), option='--out')
    team.does('ann', 'key', 'freeze', '--key', 'paused')
    by_quorum(team, 'key', 'delete', '--key', 'dropped', option='--out')
    later = keep_policy(team, 'narrowed')
    restore(team, lost)

    advises(team, 'paused', 'only once it is unfrozen')
    advises(team, 'dropped', 'delete it again')
    done = team.at('ann', 'sign', '--key', 'paused', input='text')
    ok('the settings are not blamed', 'is frozen' in done.stderr and 'trust' not in done.stderr, said(done))
    ok('a user cannot change a restored policy', team.at('agent1', *right('disallow', 'narrowed', 'agent2')).returncode)
    for who in 'agent1', 'agent2':
        advises(team, 'narrowed', 'undone changes of its policy')
        done = unfreeze(team, 'narrowed')
        ok(f'the key stays frozen while {who} has the right', done.returncode and 'undone' in said(done), said(done))
        done = team.at('ann', *right('disallow', 'narrowed', who))
        if lost == 4:
            ok('one administrator revokes it again', done.returncode == 0, said(done))
        else:
            ok("one change does not reach the survivor's policy", 'policy set' in said(done), said(done))
    if lost < 4:
        team.does('ann', *later)
    ok('but cannot unfreeze the key', team.at('ann', 'key', 'unfreeze', '--key', 'narrowed').returncode)
    ok('or give a right', team.at('ann', *right('allow', 'widened', 'agent1')).returncode)
    done = by_quorum(team, *right('allow', 'widened', 'agent1'), option='--out')
    ok('the quorum can, and the key stays frozen', done.returncode == 0 and not signs(team, 'agent1', 'widened'),
       said(done))
    done = team.at('ann', *saved) if lost == 4 else team.at('ann', *right('disallow', 'chosen', 'agent1'))
    ok('a policy can be chosen', done.returncode == 0, said(done))
    done = [unfreeze(team, key) for key in ('narrowed', 'chosen', 'paused')]
    done += [by_quorum(team, 'key', 'delete', '--key', key, option='--out') for key in ('dropped', 'widened')]
    ok('the keys are unfrozen or deleted', not any(d.returncode for d in done), *map(said, done))
    ok('with the later rights',
       [signs(team, who, 'narrowed') for who in ('ann', 'agent1', 'agent2')] == [True, False, False])
    done = repair(team)[-1], team.at('ann', 'status')
    ok('nothing is left', not any(d.returncode for d in done), *map(said, done))


def versions():
    team = Team()
    agent = team.agent()
    encrypt(agent, 'cards')
    put(agent, 'db', 'saved')
    keys = 'cards', next(item['name'] for item in team.status()['items'] if item['name'].startswith('pleiad.kv.'))
    team.back_up()
    for key in keys:
        team.does('ann', 'key', 'rotate', '--fresh', '--key', key)
    blob = json.dumps({'ciphertext': encrypt(agent, 'cards')[1]['data']['ciphertext']})
    restore(team, 3)
    for key in keys:
        advises(team, key, 'only if there is none, have the quorum give up that share')
        done = by_quorum(team, 'key', 'reshare', '--force', '--key', key)
        ok('that works', done.returncode == 0, said(done))
        advises(team, key, 'Run: pleiad key rotate --fresh')
    repair(team)
    response = agent.http('POST', '/v1/transit/keys/cards/rotate', '{}')
    ok('a rotation skips the lost number', response[0] == 200 and response[1]['data']['latest_version'] == 3, response)
    response = agent.http('POST', '/v1/transit/decrypt/cards', blob)
    ok('whose ciphertext is explained', 'version 2 of cards was lost' in str(response), response)
    team.does('ann', 'key', 'rotate', '--fresh', '--key', keys[1])
    responses = encrypt(agent, 'cards'), put(agent, 'db', 'new')
    ok('both keys work', all(status == 200 for status, _ in responses) and has_value(agent, 'db', 'new'), responses)
    done = repair(team)[-1], team.at('ann', 'status')
    ok('nothing is left', not any(d.returncode for d in done), *map(said, done))


def given_up():
    team = Team()
    team.create('ann', 'saved')
    team.back_up()
    team.create('ann', 'late')
    repair(team)
    team.create('ben', 'private')
    team.status('cy')
    restore(team)
    repair(team)
    status = team.at('ann', 'status').stdout
    ok('a lost key has no vendors', 'late, private: lost' in status and ': ;' not in status, status)
    for key in 'late', 'private':
        team.does('ann', 'repair', '--give-up', '--key', key)
    done = [team.at(who, 'repair', '--all') for who in ('ann', 'ann', 'ben', 'cy', 'maintainer', 'ann')]
    ok('no desk brings the keys back', not any(d.returncode for d in done), *map(said, done))
    ok('the status omits them', [item['name'] for item in team.status()['items']] == ['saved'], team.status())
    team.create('ben', 'late')
    response = encrypt(team.agent(), 'private')
    ok('their names are free', signs(team, 'ben', 'late') and response[0] == 200, response)


def deleted():
    team = Team()
    for disk in 'old.img', 'live.img', 'back.img':
        team.does(APP, 'luks', 'format', '--grant', approved('disk'), disk)
        team.does('ann', 'key', 'track', disk)
    ok('one administrator deletes no disk', team.at('ann', 'key', 'delete', '--key', 'live.img').returncode)
    for disk in 'old.img', 'back.img':
        done = by_quorum(team, 'key', 'delete', '--key', disk, option='--out')
        ok('the quorum does', done.returncode == 0, said(done))
    done = by_quorum(team, 'key', 'restore', '--key', 'back.img', option='--out')
    ok('a disk that comes back needs tracking', done.returncode == 0 and 'key track' in done.stderr, said(done))
    team.does('ann', 'key', 'track', 'back.img')
    team.back_up()
    team.lose(list(vaults()))
    team.recover()
    done = team.confirm()
    ok('a restore misses no disk', '2 disks' in done.stderr and 'LOST' not in done.stderr, said(done))
    names = [item['name'] for item in team.status()['items']]
    ok('the others are still tracked', names == ['back.img', 'live.img'], names)
    done = team.at('ann', 'constellation', 'backup', 'backups')
    ok('the next backup is complete', done.returncode == 0, said(done))


def moved():
    team = Team()
    agents = team.agent(), team.agent('agent2')
    for agent in agents:
        encrypt(agent, 'cards')
    for vault in list(vaults())[:3]:
        team.lose([vault])
        team.does('maintainer', 'repair', '--all')
        encrypt(agents[0], 'cards')
    team.back_up()
    encrypt(agents[0], 'late')
    team.lose(list(vaults()))
    for agent in agents:
        until(lambda: 'RESTORE_AWAITED' in str(agent.http('LIST', '/v1/transit/keys')))
        responses = agent.http('GET', '/v1/transit/keys/cards'), encrypt(agent, 'cards')
        ok('a key that has moved awaits the restore', all(status == 503 for status, _ in responses), responses)
    team.recover()
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    repair(team)
    until(lambda: encrypt(agents[0], 'cards')[0] == 200)
    response = encrypt(agents[0], 'late')
    ok('a key that only the agent knew is called lost', response[0] == 404 and 'was lost' in str(response), response)


play({'policy': policy, 'policy_survivor': lambda: policy(3), 'versions': versions, 'given_up': given_up,
      'moved': moved, 'deleted': deleted}[sys.argv[1]], end)
