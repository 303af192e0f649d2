#!/usr/bin/python3
"""What a person sees on a terminal: the audit's sentences, brief results, true states, and help and tables that fit."""
import glob
import re
import time

from harness.reference import Reference, constellation, end, ok, play, said
from harness.waiting import Typed, approve, ask

LONG_PATH = 'secret/' + 'folder/' * 27 + 'name'


def screen(team, columns, *args):
    """The lines of standard output."""
    shell = 'sh', '-c', f'stty cols {columns}; NO_COLOR=1 "$@" 2> /dev/null', 'sh'
    typed = Typed(team, 'ann', *args, shell=shell)
    typed.ends()
    return typed.screen.splitlines()


def shown(team, *args, who='ann'):
    """The lines of both outputs at 100 columns, without any progress."""
    typed = Typed(team, who, *args, shell=('sh', '-c', 'stty cols 100; NO_COLOR=1 "$@"', 'sh'))
    typed.ends()
    return [line.rpartition('\x1b[K')[2] for line in typed.screen.replace('\r\n', '\n').split('\n') if line]


def fits(lines, columns):
    return bool(lines) and max(map(len, lines)) <= columns


def letters(text):
    return re.sub(r'[\s\\]', '', text)


def audit(team):
    team.does('ann', 'sign', '--key', 'release', input='text')
    team.does('ann', 'key', 'freeze', '--key', 'release')
    for path in 'secret/db', LONG_PATH:
        team.does('agent1', 'kv', 'put', path, input='{"a": "b"}')
    for selection in ('--all',), ('--key', 'release'):
        lines = screen(team, 200, 'audit', 'read', *selection)
        told = [re.sub(r' \(.*', '', line[24:]) for line in lines if 'key release' in line]
        ok(f'{selection[0]} has one row for each event', told == [
            'ann created the key release', 'ann signed with the key release', 'ann froze the key release'], lines)
        ok('within 100 columns, and without doubts', fits(lines, 100) and '!' not in {line[0] for line in lines}, lines)
    lines = screen(team, 80, 'audit', 'read', '--all', '--verbose')
    ok('--verbose has the steps', any('ann took the step deal to generate the key' in line for line in lines), lines)
    ok('a long path is wrapped, and not cut', fits(lines, 80) and LONG_PATH in letters(''.join(lines)), lines)
    table = team.does('ann', 'audit', 'read', '--all')
    ok('a pipe gets the table, which a long path does not pad',
       table.startswith('WHEN ') and 'step deal' in table and not re.search('secret/db {50}', table), table)
    head, *rows = table.splitlines()
    at = head.index(' BY ')
    shifted = {row.split()[1] for row in rows if row[at - 1:at + 1] != '  '}
    ok('and only the rows of that path are shifted', shifted == {LONG_PATH}, shifted)


def tables(team):
    name = 'a-key-with-a-name-that-is-much-too-long-for-its-column'
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name)
    for command in ('key', 'list'), ('key', 'describe'), ('key', 'describe', '--key', 'release'):
        lines = screen(team, 80, *command, '--verbose')
        cells = [word for line in team.does('ann', *command).splitlines()[1:] for word in line.split()]
        ok(f'{" ".join(command)} fits, with every cell',
           fits(lines, 80) and all(cell in letters(''.join(lines)) for cell in cells), lines)


def results(team):
    for command, wanted in (
            ('key create --type ed25519 --name a', ['created the ed25519 key a as a 2-of-4 threshold key']),
            ('key split --name b --generate 32', ['split the secret b into 4 shares, of which any 2 recover it']),
            ('key rotate --key a --min-version 1', ['a is at version 1; no version is retired']),
            ('key freeze --key a', ['a is frozen in all its vaults']),
            ('key freeze --key .pleiad/keys/b.key',
             ['pleiad: the key is called b', '.pleiad/keys/b.key is frozen in all its vaults'])):
        lines = shown(team, *command.split())
        ok(f'{command} prints only its result', lines == wanted, lines)
    lines = shown(team, 'constellation', 'backup', 'saved')
    ok('so does a backup', len(lines) == 1 and ' restores ' in lines[0], lines)
    ok('a script still gets the table', team.does('ann', 'key', 'freeze', '--key', 'a').startswith('VAULT '))


def states(team):
    approve(team, 'ben', ask(team, 'ann', 'key', 'delete', '--key', 'a'))
    lines = shown(team, 'status')
    ok('the status tells frozen from deleted',
       any(re.fullmatch(r'Keys +\d healthy, 1 frozen, 1 deleted', line) for line in lines), lines)
    ok('and names the one vendor once', fits(lines, 100) and [line for line in lines if 'intel' in line.lower()] == [
        'Hardware  All 4 vaults run on Intel SGX, so one flaw in SGX could expose every key.'], lines)
    piped = team.at('ann', 'status').stdout
    ok('a script gets the released rows', '2 frozen or deleted' in piped and 'intel alone' in piped, piped)
    lines = shown(team, 'key', 'list')
    ok('the list takes neither for an outage', not any('unavailable' in line for line in lines), lines)
    team.does('agent1', 'kv', 'delete', 'secret/db')
    lines = shown(team, 'kv', 'get', 'secret', who='agent1')
    ok('a deleted secret is marked', lines == ['db  (deleted)', 'folder/'], lines)
    team.does('ann', 'key', 'delete', '--key', 'b', '--out', 'requests')
    team.does('ann', 'approval', 'sign', 'requests', '--yes')
    listed = team.does('ann', 'approval', 'show', 'requests')
    ok('a request that lacks a signature is not listed as approved', ' signed ' in listed, listed)
    lines = shown(team, 'approval', 'show', *glob.glob('requests/*.json'), '--dir', 'none')
    ok('nor shown so to an outsider', lines[-1].startswith("state      signed; only a member's"), lines)
    team.does('ben', 'approval', 'sign', 'requests', '--yes')
    listed = team.does('ann', 'approval', 'show', 'requests')
    ok('with that signature it is', ' approved ' in listed, listed)
    team.does('ann', 'team', 'suspend', 'agent2')
    lines = shown(team, 'key', 'access', '--key', 'release')
    ok('the rights show a freeze and a suspension',
       '    frozen, so nobody can use it now' in lines and 'ann suspended agent2' in lines[-1], lines)


def missed_vault(team):
    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'old')
    constellation.stop(min(constellation.holders('old')))
    lines = shown(team, 'key', 'rotate', '--key', 'old')
    ok('a rotation names the replica that it has missed', len(lines) == 3 and 'LABEL@VERSION' in lines[1] and
       re.match(r'pleiad: the replica in vault \w{8} lacks the new version; a repair', lines[0]), lines)
    lines = shown(team, 'key', 'rotate', '--key', 'old', '--min-version', '2')
    ok('a retirement that misses a vault warns of that once',
       len(lines) == 3 and re.match(r'pleiad: vault \w+ has not confirmed this', lines[0]) and
       'PKCS#11 labels' in lines[1], lines)


def alarms(team, *selection):
    return [line for line in screen(team, 100, 'audit', 'read', *selection) if line.startswith('!')]


def missed_freeze(team):
    team.does('ann', 'dev', 'up')
    team.does('ann', 'repair', '--all')
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'cold')
    constellation.stop(min(constellation.holders('cold')))
    team.does('cy', 'key', 'freeze', '--key', 'cold')
    ok('a stopped vault raises no alarm in the audit', not (rows := alarms(team, '--key', 'cold')), rows)
    team.does('ann', 'dev', 'up')
    table = '\n'.join(shown(team, 'key', 'status', '--key', 'cold'))
    ok('the copy that has missed a freeze is shown as held', ' held ' in table and ' active ' not in table, table)
    row, = (line for line in shown(team, 'key', 'list') if line.startswith('cold'))
    ok('the list shows the key as frozen', ' frozen ' in row and 'unavailable' not in row, row)
    ok('the status says that the key is frozen', team.status()['status'] == 'degraded' and
       'cold: frozen; a vault has missed the freeze' in team.at('ann', 'status').stdout, team.status()['advice'])
    text = said(team.at('maintainer', 'maintain', '--once', '--backup', 'backups'))
    ok('the maintainer reports that, and tries no freeze', 'has missed' in text and 'DENIED' not in text, text)
    text = said(team.at('ann', 'audit', 'compare', '--key', 'cold'))
    ok('a comparison fails, and gives the remedy', 'AUDIT_DIFFER' in text and 'pleiad repair' in text, text)
    team.does('ann', 'repair', '--all')
    done = team.at('ann', 'audit', 'compare', '--key', 'cold')
    ok("another administrator's repair makes the logs agree", done.returncode == 0, said(done))


def lost_vault(team):
    team.does('ann', 'dev', 'up', '--replace', '2')
    ok('a vault that has left raises no alarm in the audit',
       not (rows := alarms(team, '--all') + alarms(team, '--key', 'cold')), rows)


def suspended_caller(team):
    text = team.at('agent2', 'status').stdout
    ok('the status tells a suspended member so, and gives no other advice',
       'you are suspended' in text and not re.search('Run|too few|unaccounted', text), text)


def private_key(team):
    team.does('ann', 'identity', 'new', '--out', 'hal.pem')
    for file, warns in ('hal.pem', True), ('hal.pem.pub', False):
        done = team.at('ann', 'team', 'add', f'hal={file}', '--out', team.new_name('request'))
        ok(f'{file} is accepted, with a warning only if it is private',
           done.returncode == 0 and ('is a private key' in done.stderr) == warns, said(done))


def waiting_changes(team):
    team.at('ann', 'team', 'add', 'hal=hal.pem.pub')
    time.sleep(1)  # a request's date has whole seconds
    team.at('ann', 'team', 'remove', 'agent1')
    lines = shown(team, 'status')
    ok('the status names each waiting change, the oldest first',
       re.findall(r' from ann: (\w+ \w+)', '\n'.join(lines)) == ['Add hal', 'Remove agent1'], lines)


def help_pages(team):
    nouns = re.findall(r'^  pleiad (\S+)', team.does('ann', '--help', '--all'), re.M)
    commands = [[], ['--all']] + [[noun] for noun in nouns]
    for noun in nouns:
        page = team.does('ann', noun, '--help')
        if not page.startswith('usage'):
            commands += [[noun, verb] for verb in re.findall(rf'^  pleiad {noun} (\S+)', page, re.M)]
    wrong = []
    for command in commands:
        args = ['--help', '--all'] if command == ['--all'] else [*command, '--help']
        lines = screen(team, 80, *args)
        if not fits(lines, 80) or letters(''.join(lines)) != letters(team.does('ann', *args)):
            wrong.append((command, max(lines, key=len)))
    ok('every page of help fits, and lacks nothing', len(commands) > 100 and not wrong, wrong)


def test():
    team = Reference()
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    audit(team)
    tables(team)
    help_pages(team)
    results(team)
    states(team)
    missed_vault(team)
    missed_freeze(team)
    lost_vault(team)
    private_key(team)
    suspended_caller(team)
    waiting_changes(team)


play(test, end)
