#!/usr/bin/python3
"""The guide's deployment loses all four hosts and its founder, and the others restore it from an S3 server.

Ben's computer is empty too, apart from the administrator's key and the OpenPGP key.
"""
import json
import os
import re
import shutil

from harness import hosts, object_storage

if not object_storage.install():
    hosts.skip_all('micromamba is not installed')
hosts.isolate()
from harness.custodians import end, ok, play, read  # noqa: E402
from harness.agents import start  # noqa: E402
from harness.founded import AGENT, FOUR, SERVICES, attempt, blocks, directory, found, run, steps  # noqa: E402
from harness.hosts import journal  # noqa: E402
from harness.maintainer import eventually  # noqa: E402

ADDRESS = '203.0.113.100:9000'  # the test's own, on the hosts' private network


def ask_agent(script):
    return attempt('shop', blocks('connect', 'In production')[1] + script)[1]


def is_safe():
    status = json.loads(attempt('Cy', 'pleiad status --json 2> /dev/null')[1])
    return status['status'] == 'ok' and status['not_backed_up'] == 0


def upload_backups():
    object_storage.configure(ADDRESS)
    object_storage.serve(start, ADDRESS)
    hosts.must(f"install -D {shutil.which('rclone')} keeper/local/bin/rclone")
    shutil.copy('rclone.conf', 'keeper/etc/pleiad')
    with open('keeper/etc/pleiad/maintain.env', 'a') as settings:
        settings.write(object_storage.from_guide('^(RCLONE_CONFIG=.*?)^```') + 'RCLONE_TRANSFERS=1\n')
    run('keeper', 'chown pleiad-backup /etc/pleiad/rclone.conf;'
                  'systemctl restart pleiad-maintain.service')


def restore():
    commands = steps(*blocks('recover', 'Restore a backup'))
    ok(f'the guide has {len(commands)} commands, and joins none with another',
       len(commands) <= 8 and not any(re.search(r'[;|&`]|\$\(', command) for _, command in commands), commands)
    holder = 'Ben'
    for number, (who, command) in enumerate(commands):
        if who != holder:
            shutil.copy(directory(holder) + '/restore.json', directory(who))
        if number == 2:
            done = attempt(who, f'pleiad restore ../{directory(holder)}/backups')
            ok('a colleague who takes over is told to sign', done[0] == 0 and 'must sign' in done[1], done)
        holder = who
        run(who, command)


def test():
    hosts.make_site([*FOUR, *SERVICES], [AGENT])
    found()
    upload_backups()
    eventually(lambda: '"listening"' in journal('shop'))
    ask_agent('''api secret/data/shop/db -d '{"data": {"password": "correct horse"}}' ''')
    encrypt = '''api transit/encrypt/orders -d '{"plaintext": "aGVsbG8K"}' '''
    ciphertext = re.search(r'vault:v1:[^"]*', ask_agent(encrypt))[0]
    ok('everything is uploaded', eventually(is_safe), journal('keeper'))
    os.environ['TEAM'] = json.loads(read('cy/team.json'))['team']

    hosts.lose(*FOUR)
    for who in 'Ann', 'Ben':
        shutil.rmtree(directory(who) + '/.pleiad')
    restore()

    ok('the running agent serves again', eventually(lambda: 'correct horse' in ask_agent('api secret/data/shop/db')),
       journal('shop'))
    answer = ask_agent(f'''api transit/decrypt/orders -d '{{"ciphertext": "{ciphertext}"}}'; {encrypt}''')
    ok('it decrypts and encrypts', 'aGVsbG8K' in answer and 'vault:v1:' in answer, answer)
    run('Ben', 'pleiad team remove ann --out remove.json')
    run('Cy', f'pleiad approve ../{directory("Ben")}/remove.json')
    ok("all is well once the founder's key is removed, and the maintainer has backed up the new vaults",
       eventually(is_safe), attempt('Cy', 'pleiad status'), journal('keeper'))


play(test, end)
