#!/usr/bin/python3
"""The first steps of docs/guides/console.md, on the reference deployment and with a passkey in software. TAP."""
import hashlib
import json
from pathlib import Path

from harness.consoles import ok, play, pleiad
from harness.console_user import Administrator, must
from roster import Passkey, ask, ends


def check_guide():
    must('dev', 'up', '--team')
    browser = Administrator()
    alice = Passkey(browser, 'alice')
    must('policy', 'new', 'signing', '--client', 'ann', '--approver', 'alice.json', '--out', 'policy.json')
    must('team', 'add', 'release', '--policy', 'policy.json', '--sign-with', 'home/ben/identity.pem')
    must('key', 'create', '--type', 'p256', '--name', 'release', '--policy', 'policy.json')
    Path('app.bin').write_text('version 1.0\n')
    sign = 'sign', '--key', 'release', '--json', 'app.bin'
    alone = pleiad(*sign)
    ok(alone.returncode == 1 and 'approval' in alone.stderr, 'Ann cannot sign alone', alone.stderr)
    command, request = ask(browser, 'approval', 'request', '--op', 'sign', '--key', 'release',
                           '--out', 'approved.json', 'app.bin')
    shown = json.dumps(browser.api(f'requests/{request}')['summary'])
    ok(hashlib.sha256(b'version 1.0\n').hexdigest() in shown, "the inbox shows the file's digest", shown)
    alice.tap(request)
    ends(command, "Alice's approval ends the waiting command")
    approved = pleiad(*sign, '--approval', 'approved.json')
    ok(approved.returncode == 0, 'and Ann signs with it', approved.stderr)


play(check_guide)
