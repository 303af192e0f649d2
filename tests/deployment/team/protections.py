#!/usr/bin/python3
"""What a team gets without asking for it, and what a stolen agent can then do. The argument names a scenario."""
import json
import sys
import time

from harness.reference import (Agent, Reference, TeamWithoutStrictRules, b64, end, ok, play, policy, refused, said,
                               works)
from harness.waiting import approve, ask
from harness.workloads import SECRET, Site

LACKS = 'the team lacks protections'
FOLLOW_S = 6  # after which an agent has read the team's suspensions again


def advice(team):
    return [piece['text'] for piece in team.status()['advice']]


def destroys(team):
    team.does('agent2', 'key', 'create', '--type', 'aes256_gcm', '--name', 'cards', '--policy', policy('transit'))
    team.does('agent1', 'key', 'delete', '--key', 'cards')
    return team.at('agent1', 'key', 'destroy', '--key', 'cards', '--yes')


def new_team():
    team = Reference()
    refused('one agent cannot destroy a key of a new team', destroys(team), 'before its seven days are over')
    ok('which lacks no protection', not any(LACKS in text for text in advice(team)), advice(team))
    before = team.does('ann', 'team', 'show', '--json')
    team.at('ann', 'team', 'upgrade', *team.quorum())
    ok('and gains nothing by an upgrade', team.does('ann', 'team', 'show', '--json') == before)


def older_team():
    team = TeamWithoutStrictRules()
    ok('a team of release 0.4.0 is told once what it lacks',
       [text for text in advice(team) if LACKS in text] == [LACKS + ', so one agent can destroy a key at once'],
       advice(team))
    works('which is true', destroys(team))
    team.upgrade()
    ok('the upgrade ends that advice', not any(LACKS in text for text in advice(team)), advice(team))


def suspended_agent():
    site = Site()
    site.start()
    login = {'role_id': 'nightly-id', 'secret_id': site.secret_id}
    stolen, other = site.token('approle', 0, **login), site.token('approle', 1, **login)
    child = site.ask(1, 'auth/token/create', stolen, {})[1]['auth']['client_token']
    ok("an agent accepts its colleague's token", site.ask(1, SECRET, stolen)[0] == 200)
    site.does('ann', 'team', 'suspend', 'agent1')
    time.sleep(FOLLOW_S)
    ok('until that colleague is suspended', site.ask(1, SECRET, stolen)[0] == 403)
    ok('its log names the suspension', 'ann suspended agent1' in site.agents[1].events('denied')[-1]['reason'])
    ok("the token's child ends too", site.ask(1, SECRET, child)[0] == 403)
    ok('its own tokens stay valid', site.ask(1, SECRET, other)[0] == 200)
    ok('the suspended agent admits nobody', site.log_in('approle', 0, **login)[0] != 200)
    done = site.at('agent1', 'constellation', 'backup', 'stolen')
    ok('and takes no backup', done.returncode and 'SUSPENDED' in said(done), said(done))
    site.does('ann', 'team', 'resume', 'agent1', *site.quorum())
    time.sleep(FOLLOW_S)
    ok('after a false alarm, its tokens work again', site.ask(1, SECRET, stolen)[0] == 200)


def start_agent(team, name):
    return Agent(team.new_name('run'), '--dir', team.folder(name), '--fetch-policies', '--kv', 'secret')


def add_agent(team, name, *options, folder=None):
    """Returns what the signer was shown."""
    team.folders[name] = folder or name
    return works(f'one approval adds {name}',
                 approve(team, 'ben', ask(team, 'ann', 'team', 'agents', *options, f'{name}={team.join(name)}')))


def own_keys():
    team = Reference()
    for name in 'web', 'mail':
        add_agent(team, name, '--own-keys')
    web, mail, shared = start_agent(team, 'web'), start_agent(team, 'mail'), team.agent()
    status, sealed = web.put('encrypt/orders', plaintext=b64(b'text'))
    ok('the agent creates a key', status == 200, sealed)
    for agent, path in (web, 'web'), (mail, 'mail'), (shared, 'all'):
        status, answer = agent.http('PUT', '/v1/secret/data/' + path, json.dumps({'data': {'of': path}}))
        ok(f'the secret {path} is stored in the same mount', status == 200, answer)
    for who, agent in ('mail', mail), ('agent1', shared):
        attempts = [agent.put('decrypt/orders', ciphertext=sealed['ciphertext']), agent.put('keys/orders/rotate'),
                    agent.put('keys/orders/config', deletion_allowed=True), agent.http('DELETE', '/v1/transit/keys/orders'),
                    agent.http('GET', '/v1/secret/data/web'), agent.http('PUT', '/v1/secret/data/web', '{"data": {}}'),
                    agent.http('DELETE', '/v1/secret/metadata/web')]
        ok(f'{who} can neither use nor change them', all(400 <= status < 500 for status, _ in attempts), attempts)
        ok('nor with commands', all(team.at(who, 'key', verb, '--key', 'orders').returncode == 1
                                    for verb in ('delete', 'freeze', 'rotate')))
    ok("it cannot read the other agents' secrets", web.http('GET', '/v1/secret/data/all')[0] == 403)

    def is_whole(agent):
        return (agent.put('decrypt/orders', ciphertext=sealed['ciphertext']) == (200, {'plaintext': b64(b'text')}) and
                agent.http('GET', '/v1/secret/data/web')[1]['data']['data'] == {'of': 'web'})

    ok('both are still whole', is_whole(web))
    web.stop()
    add_agent(team, 'web', folder='new-host')
    ok('a new host under its name gets them, and stays apart', is_whole(web := start_agent(team, 'web')) and
       web.http('GET', '/v1/secret/data/all')[0] == 403)
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', '1')
    team.at('maintainer', 'maintain', '--once', '--backup', 'backups')
    ok('the maintainer repairs them', team.status()['status'] == 'ok', advice(team))
    web.stop()
    team.does('ann', 'team', 'remove', 'web', *team.quorum())
    ok('a signer is warned if somebody inherits them', 'gets ALL KEYS' in add_agent(team, 'web', folder='heir'))
    done = team.at('ann', 'team', 'agents', '--own-keys', 'agent1=' + team.join('other'))
    ok('an agent that shares its keys cannot take them away', done.returncode == 2 and 'new name' in said(done), said(done))


play(globals()[sys.argv[1]], end)
