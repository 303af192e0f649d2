#!/usr/bin/python3
"""What a team gets without asking for it, and what a stolen agent can then do. The argument names a scenario."""
import glob
import json
import re
import sys
import time

from harness.reference import (Agent, Reference, b64, end, ok, play, policy, read, refused, said,
                               until, works, write)
from harness.waiting import approve, ask, restore_secret
from harness.workloads import SECRET, Site

LACKS = 'the team lacks protections'
LOCKED = 'nobody can change the team again'
FOLLOW_S = 6  # after which an agent has read the team's suspensions again


def advice(team):
    return [piece['text'] for piece in team.status()['advice']]


def destroys(team):
    team.does('agent2', 'key', 'create', '--type', 'aes256_gcm', '--name', 'cards', '--policy', policy('transit'))
    team.does('agent1', 'key', 'delete', '--key', 'cards')
    return team.at('agent1', 'key', 'destroy', '--key', 'cards', '--yes', '--verbose')


def new_team():
    team = Reference()
    refused('one agent cannot destroy a key of a new team', destroys(team), 'before its seven days are over')
    ok('which lacks no protection', not any(LACKS in text for text in advice(team)), advice(team))
    before = team.does('ann', 'team', 'show', '--json')
    team.at('ann', 'team', 'upgrade', *team.quorum())
    ok('and gains nothing by an upgrade', team.does('ann', 'team', 'show', '--json') == before)

    team.does('cy', 'key', 'split', '--name', 'db', input='only for cy')
    ok('it has an administrator to spare', not any(LOCKED in text for text in advice(team)), advice(team))
    text = said(team.at('ann', 'team', 'remove', 'cy', '--out', 'removal.json'))
    ok('whoever asks to remove that one is warned', 'NO ADMINISTRATOR TO SPARE' in text, text)
    text = said(team.at('ben', 'approve', 'removal.json', '--yes'))
    ok('and so is the signer', 'NO ADMINISTRATOR TO SPARE' in text, text)
    ok('the status then has a note', team.status()['status'] == 'ok' and any(LOCKED in text for text in advice(team)),
       advice(team))
    approve(team, 'ben', ask(team, 'ann', 'key', 'allow', '--key', 'db', '--to', 'ann', '--op', 'export', '--yes'))
    ok("the quorum gets the leaver's secret back", team.does('ann', 'key', 'recover', '--key', 'db') == 'only for cy')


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
        add_agent(team, name)
    web, mail, shared = start_agent(team, 'web'), start_agent(team, 'mail'), team.agent()
    status, sealed = web.put('encrypt/orders', plaintext=b64(b'text'))
    ok('the agent creates a key', status == 200, sealed)
    for agent, path in (web, 'web'), (mail, 'mail'), (shared, 'all'):
        status, answer = agent.http('PUT', '/v1/secret/data/' + path, json.dumps({'data': {'of': path}}))
        ok(f'the secret {path} is stored in the same mount', status == 200, answer)
    for who, agent in ('mail', mail), ('agent1', shared):
        attempts = [agent.put('decrypt/orders', ciphertext=sealed['ciphertext']), agent.put('keys/orders/rotate'),
                    agent.put('keys/orders/config', deletion_allowed=True),
                    agent.http('DELETE', '/v1/transit/keys/orders'),
                    agent.http('GET', '/v1/secret/data/web'), agent.http('PUT', '/v1/secret/data/web', '{"data": {}}'),
                    agent.http('DELETE', '/v1/secret/metadata/web')]
        ok(f'{who} can neither use nor change them', all(400 <= status < 500 for status, _ in attempts), attempts)
        ok('nor with commands', all(team.at(who, 'key', verb, '--key', 'orders').returncode == 1
                                    for verb in ('delete', 'freeze', 'rotate')))
    ok("it cannot read the other agents' secrets", web.http('GET', '/v1/secret/data/all')[0] == 403)
    refused('another agent is told of a refusal', team.at('agent1', 'kv', 'get', 'secret/web'), 'you may not use')
    refused('an administrator is sent to that agent', team.at('ann', 'kv', 'get', 'secret/web'), "on that agent's host")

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
    refused('nobody inherits them', team.at('ann', 'team', 'agents', 'web=' + team.join('heir')), 'another name')


def agent_groups():
    team = Reference()
    shown = add_agent(team, 'web1', '--group=web') + add_agent(team, 'web2', '--group=web')
    ok('the signer is told who shares', shown.count('ALL keys and secrets of the group web') == 2, shown)
    add_agent(team, 'mail1', '--group=mail')
    first, second, mail, shared = (start_agent(team, name) for name in ('web1', 'web2', 'mail1', 'agent1'))
    sealed = first.put('encrypt/orders', plaintext=b64(b'text'))[1]['ciphertext']
    first.http('PUT', '/v1/secret/data/db', '{"data": {"of": "web"}}')

    def attempts(agent):
        return [status for status, _ in (
            agent.put('keys/orders'), agent.put('encrypt/orders', plaintext=b64(b'text')),
            agent.put('decrypt/orders', ciphertext=sealed), agent.put('keys/orders/rotate'),
            agent.put('keys/orders/config', deletion_allowed=True), agent.http('DELETE', '/v1/transit/keys/orders'),
            agent.http('GET', '/v1/secret/data/db'), agent.http('GET', '/v1/secret/metadata/db'),
            agent.http('PUT', '/v1/secret/data/db', '{"data": {}}'), agent.http('DELETE', '/v1/secret/metadata/db'))]

    for who, agent in ('mail1', mail), ('agent1', shared):
        ok(f'{who} is refused', all(400 <= status < 500 for status in attempts(agent)), read(agent.log))
        ok('but has secrets in the same mount', agent.http('PUT', '/v1/secret/data/' + who, '{"data": {}}')[0] == 200)
    ok('an agent of the group does everything', all(status < 300 for status in attempts(second)), read(second.log))

    team.does('ann', 'key', 'freeze', '--key', 'pleiad.kv.kv.web.*', '--yes')
    team.does('ann', 'team', 'remove', '--policy', 'kv.web', *team.quorum())
    ok("a group's frozen key stops no other group", mail.http('PUT', '/v1/secret/data/mail1', '{"data": {}}')[0] == 200)

    write('team.json', team.does('ann', 'team', 'invite'))
    for who, role in ('shop', 'agent'), ('dan', 'user'):
        team.does(who, 'join', 'team.json', '--no-passphrase', '--role', role, '--out', who + '.reply')
    for arguments, cause in ((('--group=mail', 'agent1'), 'cannot join'), (('--group=agents', 'mail1'), 'cannot join'),
                             (('--group=mail', '--group=new', 'shop.reply'), 'only one group'),
                             (('--group=new', 'shop.reply', 'dan.reply'), 'a command of their own')):
        done = team.at('ann', 'team', 'add', *arguments)
        ok(f'{arguments} is refused', done.returncode in (1, 2) and cause in done.stderr, said(done))


def reused_name():
    """A thief puts a key of their own under a name, and the team follows the incident guide."""
    team = Reference()
    thief, honest = team.agent('agent1'), team.agent('agent2')
    old = honest.put('encrypt/orders', plaintext=b64(b'text'))[1]['ciphertext']
    honest.stop()  # Its folder knows only the first key.

    def delete(agent):
        agent.put('keys/orders/config', deletion_allowed=True)
        ok('an agent deletes the key', agent.http('DELETE', '/v1/transit/keys/orders')[0] == 204)

    delete(thief)
    planted = thief.put('encrypt/orders', plaintext=b64(b'text'))[1]['ciphertext']
    label, = set(re.findall(r'orders\.deleted-\w+', ' '.join(advice(team))))
    code = ask(team, 'agent1', 'key', 'destroy', '--key', label, '--yes')
    team.does('ann', 'team', 'suspend', 'agent1')
    text = said(team.at('ben', 'approve', code))
    ok("a signer is warned of the thief's request", 'ann suspended agent1' in text, text)
    for verb in 'restore', 'unfreeze':
        works(f'the quorum runs {verb}', approve(team, 'ben', ask(team, 'ann', 'key', verb, '--key', label)))
    honest = team.agent('agent2')
    ok('an agent that was away takes the key that has the name',
       honest.put('decrypt/orders', ciphertext=planted)[0] == 200)
    text = said(team.at('ann', 'key', 'restore', '--key', label))
    ok('a repeated restore does not take the name away', 'another key is now called orders' in text, text)
    delete(honest)
    works('but takes it once it is free', team.at('ann', 'key', 'restore', '--key', label))
    ok('the old ciphertext then decrypts', until(lambda: honest.put('decrypt/orders', ciphertext=old)[0] == 200))
    ok('and the key has one name', [item['name'] for item in team.status()['items']] == ['orders'], team.status())


def restored_secret():
    team = Reference()
    thief = team.agent()

    def put(value):
        return team.at('agent2', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input=json.dumps({'v': value}))

    ok('a write says nothing', put('good').stderr == '')
    team.does('ann', 'constellation', 'backup', 'backups')
    earlier, = glob.glob('backups/2*')
    thief.http('DELETE', '/v1/secret/metadata/db')
    thief.http('PUT', '/v1/secret/data/db', '{"data": {"v": "evil"}}')
    thief.http('PUT', '/v1/secret/config', '{"delete_version_after": "1h"}')
    team.does('ann', 'constellation', 'backup', 'backups')
    restore = team, 'agent2', 'secret/db', '--policy', policy('kv'), '--version', '1', '--from'
    ok("a restore of the thief's value warns", 'had that value already' in said(restore_secret(*restore, 'backups')))
    text = works('an earlier backup has the right one', restore_secret(*restore, earlier))
    ok('which is said to expire', 'will be deleted at' in text and 'already' not in text and
       'good' in team.does('agent2', 'kv', 'get', 'secret/db'), text)


play(globals()[sys.argv[1]], end)
