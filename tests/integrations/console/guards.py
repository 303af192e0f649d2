#!/usr/bin/python3
"""The console's guards and its inbox, without a browser. TAP."""
import calendar
import hashlib
import json
import re
import signal
import subprocess
import time
from pathlib import Path
from harness.consoles import Console, ok, play, pleiad, start


def ending(request, shift):
    """The same unsigned request with another expiry, which gives it another id."""
    old = json.loads(request)['statement']['exp']
    form = '%Y-%m-%dT%H:%M:%SZ'
    text = request.replace(old, time.strftime(form, time.gmtime(calendar.timegm(time.strptime(old, form)) + shift)))
    file = json.loads(text)
    if shift < 0:
        file['statement']['iat'] = time.strftime(form, time.gmtime(time.time() + 2 * shift))
    return json.dumps(file)


def make_key():
    managers = {}
    for name in 'ann', 'ben', 'cem':
        pleiad('identity', 'new', '--dir', name)
        spki = subprocess.check_output(f'openssl pkey -in {name}/owner.pem -pubout -outform DER'.split())
        managers[name] = {'kind': 'key', 'spki_sha256': hashlib.sha256(spki).hexdigest()}
    auditors = {'cem': managers.pop('cem')}
    Path('policy.json').write_text(json.dumps({
        'pleiad_policy': 1, 'salt': 'A' * 22, 'owner_quorum': 1,
        'principals': {'owner': {'me': {'kind': 'key', 'spki_sha256': '0' * 64}},
                       'managers': managers, 'auditors': auditors},
        'operations': [
            {'id': 'look', 'allow': ['describe', 'list', 'read_policy'], 'to': ['owner/*']},
            {'id': 'release', 'allow': ['sign'], 'to': ['owner/*'],
             'when': {'approvals': {'of': ['managers/*'], 'at_least': 2, 'fresh_for': '1h'}}}]}))
    made = pleiad('key', 'create', '--name', 'release', '--type', 'p256', '--policy', 'policy.json')
    ok(made.returncode == 0, 'a key that needs two approvals', made.stderr)


def check_names(c, admin, bob):
    def passkey(name):
        return {'name': name, 'credential_id': 'AAAA', 'public_key': 'AAAA'}

    c.refuses('an approver is invited by name', 'CALL_ARGUMENT', '/api/invitations', {'role': 'approver'}, admin)
    for name in 'alice', 'bobby':
        c.refuses(f'bob cannot register a passkey as {name}', 'NAME_OTHER', '/api/passkeys', passkey(name), bob)
    ann = c.sign_in(c.send('/api/invitations', {'role': 'administrator', 'name': 'ann'}, admin)[1]['link'])
    cem = c.sign_in(c.send('/api/invitations', {'role': 'approver', 'name': 'cem'}, ann)[1]['link'])
    for name, session in ('bob', bob), ('cem-phone', cem), ('spare', ann):
        c.send('/api/passkeys', passkey(name), session)
    listed = {name: (p['by'], p['invited_by']) for name, p in c.send('/api/passkeys', None, bob)[1]['passkeys'].items()}
    ok(listed == {'bob': ('bob', 'the command line'), 'cem-phone': ('cem', 'ann'),
                  'spare': ('ann', 'an unnamed administrator')}, 'a passkey shows who invited its owner', listed)


def check_people(c):
    status, _ = c.send('/')
    ok(status == 200 and "default-src 'none'" in c.headers['Content-Security-Policy'], 'the page has a strict CSP')
    c.refuses('another Host is refused', 'HOST', '/', Host=f'other.example:{c.port}')
    invitation = {'invitation': c.link.rsplit('/', 1)[1]}
    c.refuses('another Origin is refused', 'ORIGIN', '/api/session', invitation, Origin='https://other.example')
    c.refuses('a POST without an Origin is refused', 'ORIGIN', '/api/session', invitation, Origin='')
    admin = c.sign_in(c.link)
    ok(admin and not c.sign_in(c.link), 'a link works once')
    for path in 'requests', 'overview', 'keys', 'keys/release', 'keys/release/history', 'passkeys', 'trouble':
        c.refuses(f'{path} needs a session', 'SESSION', f'/api/{path}')
    c.refuses("the requesters' token does not list the inbox", 'SESSION', '/api/requests', None, c.token)
    approver = c.sign_in(pleiad('console', '--invite', 'approver', '--name', 'bob').stdout)
    check_names(c, admin, approver)
    c.refuses('an approver cannot invite', 'ROLE', '/api/invitations', {'role': 'administrator'}, approver)
    c.refuses('an approver cannot freeze', 'ROLE', '/api/keys/release/change', {'action': 'freeze'}, approver)
    for verb in 'retry', 'dismiss':
        c.refuses(f'an approver cannot {verb} a change', 'ROLE', f'/api/unfinished/x/{verb}', {}, approver)
    half = c.send('/api/keys/release', None, approver)[1].get('public_key', {})
    for form in 'pem', 'ssh':
        printed = pleiad('key', 'public', '--key', 'release', '--format', form).stdout.strip()
        ok(printed and half.get(form, '').strip() == printed, f"a key's page has its public half as {form}", half)
    c.refuses('a change needs its review', 'REVIEW', '/api/keys/release/change', {'action': 'freeze'}, admin)
    c.refuses('a key is never a file outside the folder', 'NAME_UNKNOWN', '/api/keys/policy.json', None, admin)
    c.refuses('a large body is refused unread', 'SIZE', '/api/session', '', Content_Length='40000')
    c.send('/api/session/end', {}, approver)
    c.refuses('signing out ends the session', 'SESSION', '/api/requests', None, approver)
    return admin


def as_batch(request, signed, shown):
    """The request as one for a batch, whose statement covers the lines `signed`. None: it has no list."""
    file, chain, parameters = json.loads(request), bytes(32), 'ab' * 32
    for line in signed or []:
        chain = hashlib.sha256(b'pleiad batch list 1' + chain + line.encode()).digest()
    summary = f'a batch of 2 items, parameter digest {parameters}' + (f', list digest {chain.hex()}' if signed else '')
    statement = file['statement']
    statement['display'] = statement['display'].replace(file['document']['summary'], summary)
    covered = b'{"document_sha256":"%s","op":"sign"}' % parameters.encode()
    statement['params_sha256'] = hashlib.sha256(covered).hexdigest()
    file['document'] = {**({'items': shown} if shown else {}), 'parameters_sha256': parameters, 'summary': summary}
    return json.dumps(file)


def check_batches(c, request):
    lines = ['the digest ' + digit * 64 for digit in '12']
    for name, code, signed, shown in (('other items', 'APPROVAL_FILE', lines, lines[::-1]),
                                      ('fewer items', 'APPROVAL_FILE', lines, lines[:1]),
                                      ('items that are not signed', 'APPROVAL_FILE', None, lines),
                                      ('its items removed', 'APPROVAL_UNLISTED', lines, None),
                                      ('no list', 'APPROVAL_UNLISTED', None, None)):
        c.refuses(f'a batch with {name} is refused', code, '/inbox', as_batch(request, signed, shown), c.token)
    posted = c.send('/inbox', as_batch(request, lines, lines), c.token)[1]
    shown = c.send(f'/api/requests/{posted["id"]}')[1]['summary']['document']
    ok(shown['items'] == lines, 'the page gets every item of a batch', shown)
    c.send(f'/inbox/{posted["id"]}', {'outcome': 'withdrawn', 'receipt': posted['receipt']}, c.token)


def check_requesters(c, admin, request):
    c.refuses('posting needs the token', 'TOKEN', '/inbox', request)
    c.refuses('a session is no token', 'TOKEN', '/inbox', request, admin)
    c.refuses('a web page cannot post', 'ORIGIN', '/inbox', request, c.token, Origin=c.url)
    c.refuses('more than 1 MiB is refused unread', 'SIZE', '/inbox', '', c.token, Content_Length=str(2**20 + 1))
    c.refuses('an altered request is refused', 'APPROVAL_FILE', '/inbox', request.replace('sign w', 'look w'), c.token)
    c.refuses('an expired request is refused', 'STATEMENT_EXPIRED', '/inbox', ending(request, -1200), c.token)
    c.refuses('an unknown id reveals nothing', 'NOT_FOUND', '/api/requests/' + '0' * 64)
    renamed = c.send('/inbox', {**json.loads(request), 'name': 'other'}, c.token)[1]
    ok(c.send(f'/api/requests/{renamed["id"]}')[1]['key_known'] == 'release', "another key's name is found out")
    invented = c.send('/inbox', {**json.loads(ending(request, 1)), 'name': 'test'}, c.token)[1]
    shown = c.send(f'/api/requests/{invented["id"]}')[1]
    ok(shown['key_known'] == 'release', 'so is an invented name', shown['key_known'])
    listed = c.send('/api/requests', None, admin)[1]['requests']
    ok([record['own'] for record in listed] == [False, False], "a request without a sender is not the console's own")
    again = c.send('/inbox', {**json.loads(ending(request, 1)), 'name': 'test'}, c.token)[1]
    ok(again['id'] == invented['id'] and 'receipt' not in again and 'receipt' not in shown,
       'only the first sender gets the receipt', again)
    for name, receipt in ('no', {}), ("another request's", {'receipt': renamed['receipt']}):
        c.refuses(f'a request is not withdrawn with {name} receipt', 'RECEIPT', f'/inbox/{invented["id"]}',
                  {'outcome': 'withdrawn', **receipt}, c.token)
    c.send(f'/inbox/{invented["id"]}', {'outcome': 'withdrawn', 'receipt': invented['receipt']}, c.token)
    c.send(f'/api/requests/{renamed["id"]}/decline', {}, admin)
    check_batches(c, request)
    c.refuses('a declined request cannot be posted again', 'APPROVAL_REFUSED', '/inbox', request, c.token)
    Path('wrong').write_text('x' * 43)
    wrong = pleiad(*ASK, '--to', c.url, '--to-token', 'wrong')
    ok(wrong.returncode == 1 and 'token is not' in wrong.stderr, 'the command names a wrong token', wrong.stderr)
    # 127.1 reaches this console, but is not a name that the client knows as local.
    plain = pleiad(*ASK, '--to', f'http://127.1:{c.port}')
    ok('unencrypted' in plain.stderr, 'the token goes to no other host without TLS', plain.stderr)


def check_own(c, admin):
    policy = json.loads(Path('policy.json').read_text())
    approvals = policy['operations'][1]['when']['approvals']
    policy['mutability'] = {name: {'by': ['owner/*'], 'approvals': approvals} for name in ('narrow', 'operations')}
    Path('guarded.json').write_text(json.dumps(policy))
    made = pleiad('key', 'create', '--name', 'guarded', '--type', 'p256', '--policy', 'guarded.json')
    review = c.send('/api/keys/guarded/review', {'action': 'freeze'}, admin)[1]
    asked = c.send('/api/keys/guarded/change', {'action': 'freeze', 'digest': review.get('digest')}, admin)[1]
    ok('id' in asked, 'a change that needs approvals goes to the inbox', (made.stderr, asked))
    c.refuses('a requester cannot report it as done', 'ROLE', f'/inbox/{asked["id"]}', {'outcome': 'done'}, c.token)
    c.send(f'/api/requests/{asked["id"]}/decline', {}, admin)
    shown = c.send(f'/api/requests/{asked["id"]}')[1]
    ok(shown['own'] and shown['key_known'] is True, "it remains the console's own once it is closed")


def wait(c, *options):
    command = start(*ASK, '--to', c.url, *options, stderr=subprocess.PIPE)
    return command, re.search('[0-9a-f]{64}', command.stderr.readline())[0]


def approve(c, request_id, name):
    Path('waiting.json').write_text(json.dumps(c.send(f'/inbox/{request_id}', None, c.token)[1]))
    signed = pleiad('approval', 'sign', 'waiting.json', '--identity', f'{name}/owner.pem', '--yes')
    c.send('/inbox', signed.stdout, c.token)
    return c.send(f'/api/requests/{request_id}')[1]['summary']['missing']


def check_waiting(c, admin):
    Path('token').write_bytes(b'\xef\xbb\xbf' + c.token.encode() + b'\r\n')
    command, request_id = wait(c, '--minutes', '20', '--out', 'approved.json', '--to-token', 'token')
    ok([approve(c, request_id, name) for name in ('cem', 'ann')] == [2, 1], "an auditor's signature does not count")
    ok(c.send(f'/api/requests/{request_id}')[1]['summary']['needed'] == 2, 'nor does it change the number needed')
    c.process.kill()
    c.process.wait()
    c = Console(c.port)
    ok(c.send('/api/session', None, admin)[0] == 200, 'a session outlasts a crash')
    ok(approve(c, request_id, 'ben') == 0 and command.wait(60) == 0, 'so does the request, and the command finishes')
    signed = pleiad('sign', '--key', 'release', '--approval', 'approved.json', '--json', 'policy.json')
    ok(signed.returncode == 0, 'the vault accepts the result', signed.stderr)
    c.refuses('it cannot be posted again', 'STATEMENT_SPENT', '/inbox', Path('approved.json').read_text(), c.token)
    command, request_id = wait(c, '--minutes', '30')
    command.stderr.readline(), command.stderr.readline()
    command.send_signal(signal.SIGTERM)
    ok(command.wait(60) != 0 and c.send(f'/api/requests/{request_id}')[1]['state'] == 'withdrawn',
       'a signal withdraws a request')
    return c


def check_tls(port):
    subprocess.run('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost '
                   '-addext subjectAltName=DNS:localhost -keyout tls.key -out tls.pem'.split(),
                   check=True, capture_output=True)
    c = Console(port, '--url', f'https://LOCALHOST:{port}/', '--tls-cert', 'tls.pem', '--tls-key', 'tls.key',
                '--as-owner')
    untrusted = pleiad(*ASK, '--to', c.url)
    ok('CONSOLE_ANSWER' in untrusted.stderr, 'an unknown certificate is refused', untrusted.stderr)
    full = pleiad(*ASK, '--minutes', '40', '--to', c.url, '--to-ca', 'tls.pem')
    ok('128 requests are waiting' in full.stderr, 'with --to-ca the command reaches the console over TLS', full.stderr)
    c.stop()


ASK = 'approval', 'request', '--op', 'sign', '--key', 'release', 'policy.json'


def check_all():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    make_key()
    pleiad('key', 'create', '--name', 'other', '--type', 'p256')
    for name, options in [('a public address without TLS', ['--listen', '0.0.0.0:0']),
                          ('a URL with an IP address', ['--listen', '127.0.0.1:0', '--url', 'https://127.0.0.1'])]:
        refused = pleiad('console', *options)
        ok('CALL_ARGUMENT' in refused.stderr, f'{name} is refused', refused.stderr)
    for options in [], ['--identity', 'ann/owner.pem']:
        refused = pleiad('console', '--listen', '127.0.0.1:0', '--url', 'https://localhost', *options)
        ok('CONSOLE_OWNER' in refused.stderr, "a team's console refuses the owner's folder", refused.stderr)
    c = Console()
    ok('another console' in pleiad('console', '--listen', '127.0.0.1:0').stderr, 'a state directory has one console')
    admin = check_people(c)
    request = pleiad(*ASK).stdout
    check_requesters(c, admin, request)
    check_own(c, admin)
    c = check_waiting(c, admin)
    statuses = [c.send('/inbox', ending(request, 100 + i), c.token)[0] for i in range(129)]
    ok(statuses == [200] * 128 + [429], 'at most 128 requests wait', statuses)
    pleiad('console', '--sign-out-all')
    c.refuses('--sign-out-all ends sessions', 'SESSION', '/api/requests', None, admin)
    ok(c.stop() == 0, 'the console ends cleanly')
    check_tls(c.port)


if __name__ == '__main__':
    play(check_all)
