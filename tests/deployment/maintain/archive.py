#!/usr/bin/python3
"""Audit history outlives its host. The argument names a part."""
import base64
import glob
import json
import os
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import simulator_control as control
from harness.constellation import stop, vaults
from harness.maintainer import Service, eventually
from harness.reference import (APP, HOME, Host, Reference, end, ok, play, policy, refused, said, skip,
                               until, works, write)
from harness.simulator_control import IS_SIMULATED
from harness.waiting import CODE, id_in

CHECKPOINT_S, DAY_S = 65, 24 * 3600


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


def archive(team, who='maintainer', *options, **more):
    return team.at(who, 'maintain', '--once', '--archive=archive', *options, **more)


def number_of(vault_id):
    return str(next(vault['number'] for vault in vaults().values() if vault['vault_id'] == vault_id))


def files(vault='*'):
    return sorted(glob.glob(f'archive/{vault}/*.jsonl'))


def head(file):
    return json.loads(Path(file).read_text().partition('\n')[0])


def changed_line(text, number, **fields):
    lines = text.splitlines()
    line = {**json.loads(lines[number]), **fields}
    lines[number] = json.dumps({name: value for name, value in line.items() if value is not None})
    return '\n'.join(lines)


def chained_entries(line):
    """Splits a page as core/ledger/chained.h says."""
    rest, entries = base64.urlsafe_b64decode(json.loads(line)['chained'] + '=='), []
    while rest:
        count_at = 44 + int.from_bytes(rest[40:44], 'big')
        length = count_at + 1 + 32 * rest[count_at]
        entries.append(rest[:length])
        rest = rest[length:]
    return entries


def reading(team):
    holder = sign(team)
    team.does('ann', 'key', 'split', '--name=db', '--generate=32')
    team.does('ann', 'key', 'recover', '--key=db')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"a": "b"}')
    team.does(APP, 'key', 'create', '--type=ed25519', '--name=receipts', '--grant', policy('signing'))
    works('the maintainer archives, and waits for the checkpoint', archive(team))
    before = uses(team, '--all')
    ok('an entry that is both live and archived is shown once', uses(team, '--all', '--archive=archive') == before)
    ok('nothing is lacking yet', history(team, '--all', '--archive=archive')[1] == [])
    team.does('ann', 'dev', 'up', '--replace', number_of(holder))
    team.does('ann', 'repair', '--all')
    for command in 'read --key=ca', 'read --all', 'verify --key=ca', 'compare --key=ca', 'follow --all --once':
        done = team.at('ann', 'audit', *command.split())
        ok(f'`{command}` names the vault that has left', f'{holder[:8]}: it has left' in done.stderr, said(done))
    after = uses(team, '--all', '--archive=archive')
    ok('with the archive, every use is there under its name', set(before) <= set(after), before, after)
    ok('one key has only its own', uses(team, '--key=ca', '--archive=archive') == [u for u in before if u[0] == 'ca'])
    left, = history(team, '--key=ca', '--archive=archive')[1]
    ok('the time after the last pass is named', left['vault_id'] == holder and 'logged from 20' in left['state'], left)
    proving(team, holder)
    damage(team, holder)
    deleted_key(team)


def deleted_key(team):
    shutil.rmtree('archive')
    team.does('agent1', 'key', 'create', '--type=aes256_gcm', '--name=deleted', '--policy', policy('transit'))
    team.does('agent1', 'key', 'delete', '--key=deleted', '--yes')
    archive(team)
    team.does('ann', 'dev', 'up', '--replace', number_of(min(vaults())))
    problems = history(team, '--all', '--archive=archive')[1]
    ok('a new vault that never had a key is no gap', {line['problem'] for line in problems} == {'LEFT'}, problems)
    refused('a log that all vaults deny still is', team.at('agent1', 'audit', 'read', '--all'),
            'pleiad: db: its log is not read to the end')


def proving(team, holder):
    def verify(folder, vault, index, salted=True):
        stem = f'{folder}/{vault[:8]}-{index}'
        salt = ('--salt', Path(stem + '.salt').read_text()) if salted else ()
        return team.at('stranger', 'audit', 'receipt', f'--policy={folder}/{vault[:8]}.policy',
                       f'--entry={stem}.entry', *salt, stem + '.tlog-proof')

    (_, _, vault, index), = uses(team, '--key=ca', '--archive=archive', '--save=proofs')
    ok('anybody can verify a saved entry of a vault that has left',
       holder in works('its receipt verifies', verify('proofs', vault, index)))
    ok('its signed keys are saved too', Path(f'proofs/{holder[:8]}.key-list').read_bytes() ==
       base64.urlsafe_b64decode(head(files(holder)[0])['key_list'] + '=='))
    refused('a forgotten salt is named', verify('proofs', vault, index, salted=False), '--salt', 'TREE_PROOF')
    for folder, selection in ('one', '--key=db'), ('all', '--all'):
        saved = [use[2:] for use in uses(team, selection, '--since=2000-01-01', '--save', folder)]
        ok(f'`{selection}` saves live entries too',
           saved and all(verify(folder, *use).returncode == 0 for use in saved))
    blocked = f'blocked/{holder[:8]}.policy'
    os.makedirs(blocked)
    done = team.at('ann', 'audit', 'read', '--key=ca', '--archive=archive', '--save=blocked')
    ok('a file that cannot be saved is named', done.returncode and blocked in done.stderr, said(done))


def damage(team, holder):
    file = Path(files(holder)[0])
    whole = file.read_text()

    def read(folder='archive'):
        return team.at('ann', 'audit', 'read', '--key=ca', '--archive', folder)

    def changed(number, **fields):
        return changed_line(whole, number, **fields)

    def with_entries(*entries):
        return changed(page, chained=base64.urlsafe_b64encode(b''.join(entries)).decode().rstrip('='))

    def flipped(entry, at):
        return entry[:at] + bytes([entry[at] ^ 1]) + entry[at + 1:]

    lines = whole.splitlines()
    page = max(range(1, len(lines)), key=lambda number: len(lines[number]))
    place = f'line {page + 1}'
    first, second, third, *rest = chained_entries(lines[page])
    other = Path(next(path for path in files() if holder not in path))
    for what, text, cause in (('a truncated file', whole[:-100], 'does not verify'),
                              ('an empty file', '', 'line 1'),
                              ('a missing line', whole[:whole.rindex('\n{')], 'does not verify'),
                              ('another index', with_entries(first, flipped(second, 7)), place),
                              ('another salt', with_entries(first, flipped(second, 8)), place),
                              ('another payload', with_entries(first, flipped(second, 60)), place),
                              ('another proof', with_entries(flipped(first, len(first) - 1)), place),
                              ('another order', with_entries(first, third, second, *rest), place),
                              ('a repeated entry', with_entries(first, second, second), place),
                              ('a chain without its start', with_entries(second, third, *rest), place),
                              ('a truncated entry', with_entries(first, second[:-1]), place),
                              ('a page without a checkpoint', changed(page, checkpoint=None), place),
                              ("another vault's file", other.read_text(), 'line 1'),
                              ("another team's file", changed(0, team='ab' * 32), 'another team')):
        file.write_text(text)
        refused(f'{what} is named', read(), str(file), cause)
    file.write_text('\ufeff' + changed(page).replace('\n', '\r\n') + '\r\n\r\n')
    ok('a BOM, CRLF and spaces do no harm', 'used: sign' in works('a reformatted file verifies', read()))
    refused('a folder that is no archive is refused', read(HOME), 'FILE_MISSING')
    done = read('nowhere')
    refused('so is one that does not exist', done, 'no such file or folder: nowhere;', 'FILE_MISSING')
    ok('which is not called damaged', 'damaged' not in done.stderr, said(done))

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


def encrypt(agent, batches):
    """Returns the number of encryptions."""
    for _ in range(batches):
        status, answer = agent.http('POST', '/v1/transit/encrypt/orders',
                                    json.dumps({'batch_input': [{'plaintext': 'aGk='}] * 256}))
        assert status == 200, answer
    return batches * 256


def backlog(team):
    count = encrypt(team.agent(), 80)
    time.sleep(CHECKPOINT_S)
    service = Service(team, '--archive=archive', interval_s=3600)
    ok('the service takes a backlog without a pause',
       eventually(lambda: service.metric('maintain_archive_behind') == 0), service.log())
    service.kill()
    ok('which is more than a file for one vault', len(files()) > 4, files())
    ok('it has each use', sum(len(chained_entries(line)) for file in files()
                              for line in Path(file).read_text().splitlines()[1:]) >= 2 * count)
    size = sum(map(os.path.getsize, files())) // count
    ok('an encryption takes less than 2,000 bytes', size < 2000, size)
    full = {file: os.stat(file).st_ino for file in files() if os.path.getsize(file) > 1 << 20}
    works('a later run succeeds', archive(team))
    ok('and writes no large file again', full == {file: os.stat(file).st_ino for file in full})
    team.does('ann', 'dev', 'down')
    archive(team, 'maintainer', '--metrics=metrics')
    ok('without vaults it does not claim to be up to date', 'archive_behind 1' in Path('metrics').read_text())


def retention(team):
    if not IS_SIMULATED:
        return skip('the retention', 'days pass only in the simulator')

    def expire(days, **more):
        return archive(team, 'maintainer', f'--keep-archive-days={days}', **more)

    def problems(folder='archive', *options):
        return {(line['vault_id'], line['problem']): line['state']
                for line in history(team, '--all', '--archive', folder, *options)[1]}

    def date(file, seconds, is_that_old=True):
        Path(file).write_text(changed_line(Path(file).read_text(), 0,
                                           until=time.strftime('%FT%TZ', time.gmtime(time.time() + seconds))))
        if is_that_old:
            os.utime(file, (time.time() + seconds,) * 2)

    done = team.at('maintainer', 'maintain', '--keep-archive-days=1')
    ok('the option needs an archive', done.returncode == 2 and 'needs --archive' in done.stderr, said(done))
    for value in '12h', 'abc':
        done = expire(value)
        ok(f'{value} is no number of days', done.returncode == 2 and 'number of days' in done.stderr, said(done))
    left = sign(team)
    archive(team)
    team.does('ann', 'dev', 'up', '--replace', number_of(left))
    team.does('ann', 'repair', '--all')
    archive(team)
    old = files()
    team.does('ann', 'dev', 'down')
    control.skip(3 * DAY_S)
    team.does('ann', 'dev', 'up')
    team.does('ann', 'sign', '--key=ca', input='text')
    works('the maintainer goes on after three days', archive(team))
    ok('by default it removes nothing, and a new day has a new file', set(old) < set(files()), old, files())
    works('it takes a longer retention', expire(4))
    ok('which removes nothing either', set(old) < set(files()) and not glob.glob('archive/*/removed.json'))
    shutil.copytree('archive', 'copy')

    recent = sorted(set(files()) - set(old))
    ok('a shorter one removes the old files', f'removed {len(old)} files' in works('it succeeds', expire(2)) and
       files() == recent, files())
    told = problems()
    ok('a reader is told so for each vault, and of no damage or gap',
       sorted(problem for _, problem in told) == ['EXPIRED'] * 5 + ['LEFT'] and
       'retention has removed its events from its start to 20' in told[left, 'EXPIRED'], told)
    ok('the last time of a vault that has left is still known', 'logged from 20' in told[left, 'LEFT'], told)
    since = time.strftime('--since=%FT%TZ', time.gmtime(time.time() - DAY_S))
    ok('a reader of later events is not told', list(problems('archive', since)) == [(left, 'LEFT')])
    shutil.copytree('archive', 'copy', dirs_exist_ok=True)
    ok('a copy that removes nothing stays whole', list(problems('copy')) == [(left, 'LEFT')], problems('copy'))

    file = recent[0]
    vault = file.split('/')[1]
    date(file, 200 - DAY_S)
    control.arm('clock-skew on=keeper by=240000 for=900000')
    told = works('a maintainer whose clock is ahead succeeds', expire(1, env=control.on_node('keeper')))
    control.end_faults()
    ok("a file stays that has expired only by the maintainer's clock",
       'removed' not in told and head(f'archive/{vault}/removed.json')['next'] == head(file)['from'], told)
    before = files(vault)
    for each in before:
        date(each, -2 * DAY_S, is_that_old=False)
    ok("a new file stays that a vault's slow clock has dated",
       'removed' not in works('the maintainer succeeds', expire(1)) and set(before) <= set(files(vault)), files(vault))
    position = head(files(vault)[-1])['next']
    for each in files(vault):
        date(each, -2 * DAY_S)
    works("it removes even a vault's last file", expire(1))
    ok('and continues at its position', [head(each)['from'] for each in files(vault)] == [position], files(vault))

    write(f'archive/{left}/removed.json', '{}')
    refused('a damaged note is named', team.at('ann', 'audit', 'read', '--all', '--archive=archive'), 'removed.json')
    damaged = write(f'archive/{left}/{0:020}.jsonl', '{}')
    refused('a file of unknown age is named', expire(1), damaged, 'move it away')
    ok('and stays', damaged in files())


def gaps(team):
    team.does('ann', 'key', 'create', '--type=p256', '--name=ca')
    agent = team.agent()
    for _ in range(2):
        agent.http('POST', '/v1/secret/data/db', json.dumps({'data': {'n': 1}}))
        encrypt(agent, 4)
        archive(team)
    agent.process.kill()
    first = next(file for file in files() if len(os.listdir(os.path.dirname(file))) > 1)
    ok('several files make one history', history(team, '--key=ca', '--archive=archive')[1] == [])
    os.remove(first)
    gap, = history(team, '--key=ca', '--archive=archive')[1]
    ok('the period of a missing file is named', 'lacks its events from its start to 20' in gap['state'], gap)

    known = {vault['vault_id'] for vault in vaults().values()}
    team.does('ann', 'dev', 'up', '--add=1')
    added, = {vault['vault_id'] for vault in vaults().values()} - known
    team.does('ann', 'dev', 'up', '--drop=5')
    ok('a vault that came and left without a successor is named',
       added[:8] in team.at('cy', 'audit', 'read', '--all').stderr)
    stop(min(known))
    done = team.at('ann', 'audit', 'read', '--all', '--archive=archive')
    ok('a stopped vault brings no warning about the old KV format',
       'NET_CONNECT' in done.stderr and 'old format' not in done.stderr, done.stderr)
    team.does('ann', 'dev', 'down')
    done = team.at('ann', 'audit', 'read', '--all', '--archive=archive')
    ok('the archive is readable without any vault',
       done.returncode == 3 and 'secret/db' in done.stdout and 'does not answer, and the archive lacks' in done.stderr,
       done.stderr)
    lost = min(known)
    shutil.rmtree('archive/' + lost)
    done = team.at('ann', 'audit', 'read', '--key=ca', '--archive=archive')
    ok('a vault without a folder is named',
       f'{lost[:8]}: it does not answer, and the archive has none of its events [GAP]' in done.stderr, done.stderr)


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


def main(name):
    parts = reading, backlog, retention, gaps, replacing, joining
    team = Reference()
    {part.__name__: part for part in parts}[name](team)


play(lambda: main(sys.argv[1]), end)
