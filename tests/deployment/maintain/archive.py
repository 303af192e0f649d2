#!/usr/bin/python3
"""Audit history outlives its host. The argument names a part."""
import glob
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.constellation import vaults
from harness.maintainer import Service, eventually
from harness.reference import APP, HOME, Host, Reference, end, ok, play, policy, refused, said, skip, until, works
from harness.simulator_control import IS_SIMULATED
from harness.waiting import CODE, id_in

CHECKPOINT_S = 65


def history(team, *options):
    """Returns the acts and the problems."""
    lines = [json.loads(line) for line in team.does('ann', 'audit', 'read', '--json', *options).splitlines()]
    return [line for line in lines if 'problem' not in line], [line for line in lines if 'problem' in line]


def uses(team, *options):
    return sorted((act['key'], act['op'], vault['vault_id'], vault['index'])
                  for act in history(team, *options)[0] if act['kind'] in ('USE', 'EXPORT') for vault in act['vaults'])


def sign(team):
    """Returns the vault that has logged the signature."""
    team.does('ann', 'key', 'create', '--type=p256', '--name=ca')
    team.does('ann', 'sign', '--key=ca', input='text')
    return uses(team, '--key=ca', '--since=2000-01-01')[0][2]


def archive(team, who='maintainer'):
    return team.at(who, 'maintain', '--once', '--archive=archive')


def reading(team):
    holder = sign(team)
    team.does('ann', 'key', 'split', '--name=db', '--generate=32')
    team.does('ann', 'key', 'recover', '--key=db')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"a": "b"}')
    team.does(APP, 'key', 'create', '--type=ed25519', '--name=receipts', '--grant', policy('signing'))
    time.sleep(CHECKPOINT_S)
    works('the maintainer archives', archive(team))
    before = uses(team, '--all')
    ok('an entry that is both live and archived is shown once', uses(team, '--all', '--archive=archive') == before)
    ok('nothing is lacking yet', history(team, '--all', '--archive=archive')[1] == [])
    number = next(vault['number'] for vault in vaults().values() if vault['vault_id'] == holder)
    team.does('ann', 'dev', 'up', '--replace', str(number))
    team.does('ann', 'repair', '--all')
    for command in 'read --key=ca', 'read --all', 'verify --key=ca', 'compare --key=ca', 'follow --all --once':
        done = team.at('ann', 'audit', *command.split())
        ok(f'`{command}` names the vault that has left', f'{holder[:8]}: it has left' in done.stderr, said(done))
    after = uses(team, '--all', '--archive=archive')
    ok('with the archive, every use is there under its name', set(before) <= set(after), before, after)
    ok('one key has only its own', uses(team, '--key=ca', '--archive=archive') == [u for u in before if u[0] == 'ca'])
    left, = history(team, '--key=ca', '--archive=archive')[1]
    ok('the time after the last pass is named', left['vault_id'] == holder and 'logged from 20' in left['state'], left)
    damage(team, holder)


def damage(team, holder):
    file = Path(glob.glob(f'archive/{holder}/*')[0])
    whole = file.read_text()

    def read(folder='archive'):
        return team.at('ann', 'audit', 'read', '--key=ca', '--archive', folder)

    def changed(number, **members):
        lines = whole.splitlines()
        line = {**json.loads(lines[number]), **members}
        lines[number] = json.dumps({name: value for name, value in line.items() if value is not None})
        return '\n'.join(lines)

    other = Path(next(path for path in glob.glob('archive/*/*.jsonl') if holder not in path))
    for what, text, cause in (('a truncated file', whole[:-100], 'does not verify'),
                              ('an empty file', '', 'line 1'),
                              ('a missing line', whole[:whole.rindex('\n{')], 'does not verify'),
                              ('another salt', changed(2, salt='A' * 43), 'line 3'),
                              ('another caller', changed(2, principals='clients/eve'), 'line 3'),
                              ('an entry without a receipt', changed(2, receipt=None), 'line 3'),
                              ("another vault's file", other.read_text(), 'line 1'),
                              ("another team's file", changed(0, team='ab' * 32), 'another team')):
        file.write_text(text)
        refused(f'{what} is named', read(), str(file), cause)
    file.write_text('\ufeff' + changed(2).replace('\n', '\r\n') + '\r\n\r\n')
    ok('a BOM, CRLF and spaces do no harm', 'used: sign' in works('a reformatted file verifies', read()))
    refused('a folder that is no archive is refused', read(HOME), 'FILE_MISSING')

    whole = other.read_text()
    other.write_text(changed(0, root='ab' * 32))
    refused('a live log must continue the archive', read(), 'AUDIT_FORKED')
    refused('the maintainer checks that too', archive(team), 'AUDIT_FORKED')
    other.write_text('{}')
    refused('it does not write over a damaged file', archive(team), str(other), 'move it away')
    other.unlink()
    works('it then fetches those entries again', archive(team))
    name = Path(glob.glob('archive/keys/*')[0])
    name.write_text(name.read_text().replace('"name":"', '"name":"x'))
    refused('a damaged descriptor is named', read(), str(name))


def gaps(team):
    team.does('ann', 'key', 'create', '--type=p256', '--name=ca')
    agent = team.agent()
    for _ in range(2):
        for number in range(50):
            agent.http('POST', '/v1/secret/data/db', json.dumps({'data': {'n': number}}))
        time.sleep(CHECKPOINT_S)
        archive(team)
    agent.process.kill()
    first = min(glob.glob('archive/*/*.jsonl'))
    ok('several files make one history',
       len(os.listdir(os.path.dirname(first))) == 2 and history(team, '--key=ca', '--archive=archive')[1] == [])
    os.remove(first)
    gap, = history(team, '--key=ca', '--archive=archive')[1]
    ok('the period of a missing file is named', 'lacks its events from its start to 20' in gap['state'], gap)

    known = {vault['vault_id'] for vault in vaults().values()}
    team.does('ann', 'dev', 'up', '--add=1')
    added, = {vault['vault_id'] for vault in vaults().values()} - known
    team.does('ann', 'dev', 'up', '--drop=5')
    ok('a vault that came and left without a successor is named',
       added[:8] in team.at('cy', 'audit', 'read', '--key=ca').stderr)
    team.does('ann', 'dev', 'down')
    done = team.at('ann', 'audit', 'read', '--all', '--archive=archive')
    ok('the archive is readable without any vault',
       done.returncode == 3 and 'secret/db' in done.stdout and 'does not answer, and the archive lacks' in done.stderr,
       done.stderr)


def replacing(team):
    if not IS_SIMULATED:
        return skip('waiting for the archive', 'waiting for hours needs the simulator')

    def serving():
        shown = json.loads(team.at('ann', 'constellation', 'status', '--json').stdout)['vaults']
        return {vault['vault_id']: vault['endpoint'] for vault in shown}

    def new_host():
        team.hosts.append(Host(len(team.hosts) + 1, None, team.hosts[0].build, HOME))
        return team.hosts[-1].endpoint

    def replace(old, new, *options):
        return team.at('ann', 'constellation', 'add', '--yes', new, '--replace', old, *team.quorum(), *options)

    team.take_over_hosts()
    until(lambda: all(host.events('ready') for host in team.hosts))
    service = Service(team, '--archive=archive')
    service.await_passes(3)
    holder = sign(team)
    works('a vault is replaced just after a use', replace(holder, new_host()))
    team.does('ann', 'repair', '--all')
    ok('the archive has that use', [use[2] for use in uses(team, '--key=ca', '--archive=archive')] == [holder])
    ok('the service goes on', eventually(lambda: len(glob.glob('archive/' + '?' * 64)) == 5), service.log())
    service.kill()

    old = next(iter(serving()))
    code = CODE.search(team.at('ann', 'constellation', 'add', '--yes', new_host(), '--replace', old).stderr)[1]
    done = team.at('ben', 'approve', id_in(team.does('ben', 'approve', '--json'), code), '--yes')
    ok("a colleague's approval waits too", 'has not archived' in done.stderr and old in serving(), said(done))
    service = Service(team, '--archive=archive')
    ok('a maintainer that returns finishes it', eventually(lambda: 'is finished' in service.log()), service.log())
    service.kill()

    (first, _), (second, endpoint), *_ = serving().items()
    new = new_host()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(replace, first, new)
        time.sleep(30)
        team.does('cy', 'key', 'create', '--type=p256', '--name=meanwhile', '--replicas=1', '--vault', first[:16])
        service = Service(team, '--archive=archive')
        refused('a key that is created during the wait stops the removal', waiting.result(), 'to archive', 'meanwhile')
    service.kill()
    deletion = 'key', 'delete', '--key=meanwhile'
    team.does('cy', *deletion, *team.approval('cy', *deletion))
    refused('so does its only copy after a deletion', replace(first, new), 'could no longer be restored', 'meanwhile')
    ok('--force says what it gives up', 'may lack' in works('it leaves with --force', replace(first, new, '--force')))
    team.does('ann', 'repair', '--all')
    new = new_host()
    done = replace(second, new)
    ok('without the maintainer, a running vault stays',
       done.returncode == 3 and 'has not archived' in done.stderr and second in serving(), said(done))
    next(host for host in team.hosts if host.endpoint == endpoint).switch_off()
    ok('nobody waits for a dead vault', 'to archive' not in works('a dead one leaves', replace(second, new)))
    team.does('ann', 'repair', '--all')
    team.does('ann', 'team', 'remove', 'maintainer', *team.quorum())
    ok("the maintainer's second key leaves with it", 'maintainer-audit' not in team.does('ann', 'team', 'show'))
    done = replace(next(iter(serving())), new_host())
    ok('nor for an archivist who was removed', done.returncode == 0 and 'to archive' not in done.stderr, said(done))


def joining(team):
    def reply(name, role='maintainer'):
        team.does(name, 'join', HOME + '/invitation.json', '--no-passphrase', '--role', role, '--out', name + '.reply')
        return name + '.reply'

    def add(*replies):
        return team.at('ann', 'team', 'add', *replies, *team.quorum())

    ok("a maintainer's reply has its second key", 'keeper-audit, auditor, key' in works('add', add(reply('keeper'))))
    works('with which it archives', archive(team, 'keeper'))
    os.remove('keeper/auditor.pem')
    refused('without that key it says what to do', archive(team, 'keeper'), 'auditor.pem', 'a new reply')
    add(reply('keeper'))
    works('which works', archive(team, 'keeper'))
    team.does('ann', 'team', 'remove', 'keeper-audit', '--group=auditors', *team.quorum())
    refused('a key outside the group does not keep an empty archive', archive(team, 'keeper'), 'TEAM_ROLE')
    refused('two replies cannot share that name', add(reply('dan'), reply('dan-audit', 'creator')), 'the same name')
    add('dan-audit.reply')
    refused("a reply does not replace another member's key", add('dan.reply'), "another member's name")
    team.start_maintainer()
    ok('the reference deployment archives', eventually(lambda: len(glob.glob(HOME + '/archive/*/*.jsonl')) == 4))


PARTS = reading, gaps, replacing, joining
play(lambda: {part.__name__: part for part in PARTS}[sys.argv[1]](Reference()), end)
