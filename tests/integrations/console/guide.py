#!/usr/bin/python3
"""The first steps of docs/guides/console.md, on the reference deployment and with a passkey in software. TAP."""
import hashlib
import json
import subprocess
from pathlib import Path

from harness.consoles import ok, play, pleiad
from harness.console_user import Administrator, must, until
from harness.reference import PLEIAD
from harness.waiting import CODE, id_in
from harness.passkeys import Passkey
from roster import ask, ends


def approve(browser, passkey, *command):
    code = CODE.search(pleiad(*command).stderr)[1]
    listed = until(lambda: [card for card in browser.api('requests')['team']['cards'] if card['code'] == code])
    path = 'waiting/' + listed[0]['id']
    answer = browser.api(path + '/approve', passkey.sign(browser.api(path)['items'][0]['challenge']))
    ok(answer.get('state') == 'done', f"Ben's passkey completes {command[0]} {command[1]}", answer)


def check_guide():
    must('dev', 'up', '--team')
    browser = Administrator()
    ben = Passkey(browser, 'ben')
    asked = pleiad('team', 'add', 'ben', '--passkey', 'ben.json', '--dir', 'home/ben')
    request = id_in(pleiad('approve', '--json').stdout, CODE.search(asked.stderr)[1])
    must('approve', request, '--yes', '--dir', 'home/cy')
    must('key', 'create', '--type', 'ed25519', '--name', 'orders')
    must('key', 'freeze', '--key', 'orders')
    approve(browser, ben, 'key', 'unfreeze', '--key', 'orders')
    ok(pleiad('sign', '--key', 'orders', '--json', 'ben.json').returncode == 0, 'the key works again')

    check_release(browser, ben)
    check_shared_console()
    check_principal(browser, ben)


def join(name, *options):
    must('join', 'invitation.json', '--dir', name, '--role', 'creator', '--no-passphrase', '--out', name + '.reply')
    must('team', 'add', *options, name + '.reply', '--sign-with', 'home/cy/identity.pem')


def sign_release(browser, passkey, key):
    job = subprocess.Popen([PLEIAD, 'sign', '--key', key, '--dir', 'ci', '--wait', '3600', '--json', 'app.bin'],
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    code = CODE.search(job.stderr.readline())[1]
    listed = until(lambda: [card for card in browser.api('requests')['team']['cards'] if card['code'] == code])
    path = 'waiting/' + listed[0]['id']
    card = browser.api(path)
    ok(hashlib.sha256(b'version 1.0\n').hexdigest() in json.dumps(card) and card.get('approvers') == 'ben or cy',
       "the job's card has the file's digest and the approvers", card)
    answer = browser.api(path + '/approve', passkey.sign(card['items'][0]['challenge']))
    ok(answer.get('missing') == 0, "Ben's passkey approves it", answer)
    signature, errors = job.communicate(timeout=120)
    ok(job.returncode == 0 and 'signature' in signature, 'and the waiting job signs', errors)
    ok(json.loads(must('approve', '--json')) == [], 'which removes its request')


def check_release(browser, ben):
    must('team', 'invite', '--out', 'invitation.json')
    join('ci')
    must('policy', 'new', 'signing', '--client', 'ci', '--approver', 'ben', '--approver', 'cy', '--approvals', '1',
         '--out', 'release.json')
    must('key', 'create', '--type', 'p256', '--name', 'firmware', '--policy', 'release.json')
    Path('app.bin').write_text('version 1.0\n')
    sign_release(browser, ben, 'firmware')


def check_shared_console():
    join('server', '--group', 'auditors')
    shared = Administrator('--dir', 'server')
    ben = Passkey(shared, 'ben')
    must('team', 'add', 'ben', '--passkey', 'ben.json', '--sign-with', 'home/cy/identity.pem')
    sign_release(shared, ben, 'firmware')
    shared.console.stop()


def check_principal(browser, ben):
    alice = Passkey(browser, 'alice')
    must('policy', 'new', 'signing', '--client', 'ann', '--approver', 'alice.json', '--out', 'policy.json')
    approve(browser, ben, 'team', 'add', 'release', '--policy', 'policy.json')
    must('key', 'create', '--type', 'p256', '--name', 'release', '--policy', 'policy.json')
    sign = 'sign', '--key', 'release', '--json', 'app.bin'
    alone = pleiad(*sign)
    ok(alone.returncode == 1 and 'until alice runs' in alone.stderr, 'Ann cannot sign alone', alone.stderr)
    command, request = ask(browser, 'approval', 'request', '--op', 'sign', '--key', 'release',
                           '--out', 'approved.json', 'app.bin')
    shown = json.dumps(browser.api(f'requests/{request}')['summary'])
    ok(hashlib.sha256(b'version 1.0\n').hexdigest() in shown, "the inbox shows the file's digest", shown)
    alice.tap(request)
    ends(command, "Alice's approval ends the waiting command")
    approved = pleiad(*sign, '--approval', 'approved.json')
    ok(approved.returncode == 0, 'and Ann signs with it', approved.stderr)


play(check_guide)
