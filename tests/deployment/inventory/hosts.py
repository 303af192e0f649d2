#!/usr/bin/env python3
"""The status names a wrong clock and a failing disk, as the vaults report them, and advises no hasty replacement."""
import glob
import json
import re
import resource

from harness.reference import Reference, end, ok, play, run, said, until


def advice(status):
    return ' | '.join(f'{piece["text"]} {piece["command"]}' for piece in status['advice'])


def kinds(status, host):
    return [piece['kind'] for piece in status['advice'] if piece['text'].startswith(host.endpoint + ':')]


def public_status(host, who, *options):
    """The status as curl gets it, with this member's key."""
    key = f'{who}/identity.pem'
    run('openssl', 'req', '-x509', '-key', key, '-subj', '/CN=test', '-days', '1', '-out', 'leaf.pem')
    done = run('curl', '-sSk', '--http2', '--key', key, '--cert', 'leaf.pem', *options,
               f'https://{host.endpoint}/v1/status')
    return json.loads(done.stdout)


def who_is_told(team):
    host = team.hosts[0]
    health, = public_status(host, team.folder('agent1'))['health']
    ok('a member gets rounded free space', health['free_mib'].bit_count() == 1 and 'cause' not in health, health)
    team.join('outsider')
    ok('anybody else gets no health', 'health' not in public_status(host, 'outsider'))


def wrong_clocks(team):
    faketime = {'LD_PRELOAD': glob.glob('/usr/lib/*/faketime/libfaketimeMT.so.1')[0],
                'FAKETIME_DONT_FAKE_MONOTONIC': '1'}
    for offset in '-280', '+280':
        status = json.loads(team.at('ann', 'status', '--json', env={**faketime, 'FAKETIME': offset}).stdout)
        ok(f'a clock that is off by {offset} seconds accepts vaults that have just started',
           status['serving'] == 4, status)
    for offset, words in ('+20m', '20 minutes ahead of'), ('-2h', '2 hours behind'):
        text = advice(json.loads(team.at('ann', 'status', '--json', env={**faketime, 'FAKETIME': offset}).stdout))
        ok(f'a computer that is {words} the vaults is told so',
           f"this computer's clock is {words}" in text and 'no answer' not in text, text)


def failing_disk(team):
    host = team.hosts[1]
    resource.prlimit(host.process.pid, resource.RLIMIT_FSIZE, (0, 0))
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    until(lambda: host.events('log-locked'))
    status = team.status()
    ok('a vault that cannot write its log says so',
       f'{host.endpoint}: not serving: its disk fails' in advice(status) and status['serving'] == 3, status)
    ok('programs learn that it needs a restart', kinds(status, host) == ['restart'], status)
    host.kill()


def silent_vault(team):
    host = team.hosts[1]
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'second')
    until(lambda: 'the other vaults have none either' in advice(team.status()))
    text = advice(team.status())
    ok('the others report one that has just stopped, and no replacement is advised',
       f'{host.endpoint}: no answer, and the other vaults have none either' in text and 'replace' not in text, text)
    ok('programs learn that it is silent', kinds(team.status(), host) == ['silent'], team.status())
    done = team.at('ann', 'repair', '--key', 'release')
    ok('a repair advises nothing destructive either',
       'try again' in said(done) and not re.search('--replace|--force|destroy', said(done)), said(done))
    done = team.at('ann', 'key', 'delete', '--key', 'second')
    ok('a change that needs the quorum waits for it', 'runs `pleiad approve`' in done.stderr, said(done))


def test():
    team = Reference()
    team.take_over_hosts()
    until(lambda: team.status()['serving'] == 4)
    who_is_told(team)
    wrong_clocks(team)
    failing_disk(team)
    silent_vault(team)


play(test, end)
