#!/usr/bin/python3
"""pleiad-keymakerd, and the verification of V1 bundles."""
import hashlib
import http.client
import http.server
import json
import os
import threading

import cbor2

from harness import shard_sender as sender
import holders as w
from holders import Daemon, Holder, Locksmith, fails, ok, secret, succeeds

V1 = '.caution/quorum-bundle.json'


def call(keymaker, method, route, body=None, headers=None):
    connection = http.client.HTTPConnection(keymaker.address, timeout=60)
    connection.request(method, route, body and json.dumps(body), headers or {})
    response = connection.getresponse()
    answer = response.status, json.load(response)
    connection.close()
    return answer


def service(keymaker, holders):
    ok('health', call(keymaker, 'GET', '/health') == (200, {'service': 'keymaker', 'status': 'ok'}))
    entries = [{'OpenPGP': {'cert': h.cert()}} for h in holders]
    request = {'version': 'V1', 'bundle_id': list(range(240, 256)), 'label': {'zz': 'ü', 'a-long-name': '', 'b': '1'},
               'threshold': 2, 'max': 2, 'keyring': entries}
    for change, word in (({'max': 3}, 'max'), ({'threshold': 1}, 'threshold 1'), ({'threshold': 3}, 'threshold'),
                         ({'extra': 1}, 'extra'), ({'keyring': entries[:1] * 2}, holders[0].fingerprint)):
        status, answer = call(keymaker, 'POST', '/generate_quorum', {**request, **change})
        ok(f'400 for a bad {list(change)[0]}', status == 400 and word in answer['error'], answer)
    ok('413 before the body is read',
       call(keymaker, 'POST', '/generate_quorum', headers={'Content-Length': str(2**22 + 1)})[0] == 413)
    status, bundle = call(keymaker, 'POST', '/generate_quorum', request)
    ok('the bundle has the fields of the request, and no others but its two own',
       status == 200 and sorted(bundle) == ['data', 'necroproof'] and
       {k: v for k, v in bundle['data'].items() if k not in ('shardfile', 'public_key')} == request, bundle)
    digest = hashlib.sha256(cbor2.dumps(bundle['data'], canonical=True)).digest()
    nonce = hashlib.sha256(cbor2.dumps(['keymaker-generate-quorum-necroproof-nonce-v1', list(digest)])).digest()
    fields = sender.verify_document(bytes(bundle['necroproof']), w.ROOT)
    ok('an independent verifier accepts the proof', (fields['user_data'], fields['nonce']) == (digest, nonce))
    return bundle, {str(i): fields['pcrs'][i].hex() for i in range(3)}


def replayed(bundle, *args):
    """`secret new` against a server that answers with a genuine bundle made for another request."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers['Content-Length']))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(bundle).encode())

        def log_message(self, *args):
            pass

    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        return secret(*args, env={'KEYMAKER_URL': f'http://127.0.0.1:{server.server_port}'})


def test():
    w.machine()
    holders = alice, bob = Holder('Alice'), Holder('Bob')
    new = 'new', w.keyring('keyring.asc', *holders), '-k', '2', '--label', 'name=demo'
    keymaker = Daemon('pleiad-keymakerd')
    other, pcrs = service(keymaker, holders)
    env, trusted = {'KEYMAKER_URL': f'http://{keymaker.address}/'}, ('--keymaker-profile', keymaker.profile)
    fails('a keymaker needs a profile', secret(*new, env=env), '--keymaker-profile')
    fails('another keymaker is refused', secret(*new, '--keymaker-profile', w.profile(), env=env),
          'PROFILE_MEASUREMENT')
    fails('a bundle for another request is refused', replayed(other, *new, *trusted), 'differs from the request')
    ok('nothing was written', not os.path.exists('.caution'))
    succeeds('secret new writes V1', secret(*new, *trusted, env=env), V1, 'proof       verified', 'name=demo')
    fails('a V0 bundle is not created beside it', secret(*new), 'FILE_EXISTS', V1)
    keymaker.stop()

    bundle = json.loads(w.read(V1))
    bundle['data']['public_key'] = other['data']['public_key']
    fails('no secret is added to a changed bundle',
          secret('add', 'x', '--bundle', w.write('changed.json', json.dumps(bundle)), *trusted, data=b'x'),
          'BUNDLE_PROOF')
    w.write('policy.json', json.dumps({'sets': [{'pcrs': {**pcrs, '0': 'ab' * 48}, 'expires_at_unix_seconds': None},
                                                {'pcrs': pcrs, 'expires_at_unix_seconds': 2**33}]}))
    succeeds('the second set of a PCR policy verifies the proof',
             secret('inspect', '--keymaker-profile', 'policy.json', '--simulated'), 'proof       verified')
    succeeds('a local bundle', secret(*new, '--out', 'local/.caution/secrets/bundle.json'))
    os.chdir('local')
    pinned = {'KEYMAKER_PCR_POLICY_JSON': '../policy.json'}
    fails('a pinned keymaker refuses a bundle without a proof', secret('inspect', env=pinned), 'BUNDLE_PROOF')
    succeeds('unless it is named', secret('inspect', '--bundle', '.caution/secrets/bundle.json', env=pinned))
    os.chdir('..')
    succeeds('without a profile the proof is reported as unchecked', secret('inspect'), 'not verified')
    succeeds('secret add', secret('add', 'token', *trusted, data=b'value'))
    enclave = Locksmith(bundle=V1)
    for holder in holders:
        succeeds('a shard of the V1 bundle', enclave.send(holder, *trusted))
    succeeds('it unlocks', enclave.oneshot(), "token='value'")
    for holder in holders:
        done = enclave.send(holder, w.keyring('swapped.asc', bob, alice), '-k', '2', '--out', 'next.json', *trusted,
                            verb='rotate-holders')
    succeeds('a rotated V1 bundle is V1 again', done, '(V1, epoch 1)', 'name=demo')
    enclave.stop()

    once = Daemon('pleiad-keymakerd', '--once', tee='snp')
    succeeds('a keymaker on simulated SEV-SNP', secret(*new, '--out', 'snp.json', '--keymaker-profile', once.profile,
                                                       env={'KEYMAKER_URL': f'http://{once.address}'}), 'verified')
    ok('with --once it exits after its bundle', once.process.wait(60) == 0)


w.main(test)
