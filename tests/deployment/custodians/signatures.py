#!/usr/bin/python3
"""Each signer verifies a custodian's signature, at a terminal and in the console."""
import copy
import http.client
import json
import re
import subprocess

from harness.custodians import PLEIAD, Custodian, desks, end, keyring, ok, play, pleiad, read, refused, said, write
from harness.agents import start

dee, eli, forger = Custodian('Dee'), Custodian('Eli'), Custodian('Forger')


def sign(request, *options):
    return desks.at('ben', 'approval', 'sign', '--yes', write('request.json', json.dumps(request)), *options)


def forged(genuine, certificate):
    """Dee's entry is signed with the forger's subkey."""
    request = copy.deepcopy(genuine)
    entry = next(each for each in request['next']['roster']['custodians'] if each['fingerprint'] == dee.fingerprint)
    del entry['signature']
    text = f'pleiad-custodian-1\n{request["next"]["roster"]["team"]}\n{desks.canonical(entry)}\n'
    entry['signature'] = desks.b64u(forger.gpg('--detach-sign', data=text.encode()).stdout)
    request['policies'][0]['certificate'] = desks.b64u(certificate)
    return request


def forgeries(genuine):
    forger.gpg('--passphrase', '', '--quick-add-key', forger.fingerprint, 'ed25519', 'sign')
    own, other = dee.gpg('--export').stdout, forger.gpg('--export').stdout
    subkey = int(re.findall(rb'off=(\d+) \S+ tag=14', forger.gpg('--list-packets', data=other).stdout)[-1])
    return [('a signature by somebody else', forged(genuine, own), 'CUSTODIAN_SIGNATURE'),
            ('a subkey that was appended to the certificate', forged(genuine, own + other[subkey:]),
             'CUSTODIAN_SIGNATURE'),
            ("somebody else's certificate", forged(genuine, other), '--custodians'),
            ('a damaged certificate', forged(genuine, own[:40]), '--custodians'),
            ('a request without a certificate', {**genuine, 'policies': []}, '--custodians')]


def terminal(genuine, false):
    for name, request, cause in false:
        refused(f'a signer refuses {name}', sign(request), 'Dee', cause)
    done = sign(genuine)
    ok('the genuine request is signed', done.returncode == 0, said(done))
    done = desks.at('ben', 'approval', 'sign', '--yes', '/dev/stdin', input=json.dumps(genuine))
    ok('also from a pipe', done.returncode == 0, said(done))
    done = sign({**genuine, 'policies': []}, '--custodians', 'custodians.asc')
    ok('a file supplies a missing certificate', done.returncode == 0, said(done))
    refused('and saves no forgery', sign(false[2][1], '--custodians', 'custodians.asc'), 'CUSTODIAN_SIGNATURE')
    refused('a file that is no keyring is named', sign(genuine, '--custodians', 'invitation.json'), 'invitation.json')


def console(genuine, false):
    server = start(PLEIAD, 'console', '--listen', '127.0.0.1:0', '--json', stdout=subprocess.PIPE,
                   stderr=subprocess.DEVNULL)
    port = int(json.loads(server.stdout.readline())['url'].rsplit(':', 1)[1])

    def post(request):
        connection = http.client.HTTPConnection('127.0.0.1', port)
        connection.request('POST', '/inbox', json.dumps(request), {
            'Host': f'localhost:{port}', 'Authorization': 'Bearer ' + read('.pleiad/console/token').strip()})
        response = connection.getresponse()
        return response.status, response.read().decode()
    for name, request, cause in false:
        status, answer = post(request)
        ok(f'the console refuses {name}', status >= 400 and cause in answer, answer)
    status, answer = post(genuine)
    ok('and takes the genuine request', status == 200, answer)
    server.terminate()
    server.wait()


def test():
    pleiad('identity', 'new', '--no-passphrase', '--out', 'ben.pem')
    pleiad('team', 'init', 'ann', '--no-passphrase', '--admin', 'ben=ben.pem.pub')
    pleiad('team', 'add', dee.reply(), eli.reply(), '--sign-with', 'ben.pem')
    keyring('custodians.asc', dee, eli)
    desks.does('ben', 'join', write('invitation.json', pleiad('team', 'invite')), '--identity', 'ben.pem')
    dee.join()
    dee.does('team', 'custodians', '--renew', '--out', 'renewal.json')
    genuine = json.loads(read('renewal.json'))
    false = forgeries(genuine)
    terminal(genuine, false)
    console(genuine, false)


play(test, end)
