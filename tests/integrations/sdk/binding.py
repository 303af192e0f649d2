"""The Python binding, and through it client/sdk. story.py runs this in the folder of its reference deployment."""
import dataclasses
import json
import os
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pleiad
from pleiad import Format, Operation, Options

ORDERS = Path('.pleiad/app/keys/orders.key')


def connect(folder='.pleiad', **more):
    return pleiad.Client(folder, as_owner=True, simulated=True, timeout=120, **more)


ann, ben = connect(), connect('.pleiad/ben')


def command(*words):
    return subprocess.check_output([os.environ['PLEIAD'], *words], text=True)


def signed(request):
    return [ben.sign_approval(request, ben.show_approval(request)['statement_sha256'])]


def approved(**request):
    return signed(ann.manage('approval.request', **request)['approval'])


class Case(unittest.TestCase):
    def refused(self, code, function, /, *arguments, **keywords):
        with self.assertRaises(pleiad.Error) as caught:
            function(*arguments, **keywords)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return caught.exception


class Story(Case):
    def test_list_of_builds(self):
        def states():
            return {build['name']: build['state'] for build in ben.manage('build.list', app='mailer')['builds']}
        build = {'app': 'mailer', 'name': 'mailer-v2'}
        with connect('.pleiad/agent1') as deployer:
            seen = deployer.manage('build.stage', **build, profile=Path('mailer-v2.profile').read_text())['sha256']
            self.refused('TEAM_ROLE', deployer.manage, 'build.promote', **build, seen=seen)
            self.refused('TEAM_ROLE', deployer.manage, 'build.retire', app='mailer', name='mailer-v1')
        self.refused('POLICY_VERSION', ann.manage, 'build.promote', **build, seen='0' * 64)
        self.refused('POLICY_NAME', ann.manage, 'build.retire', app='mailer', name='mailer-v0')
        asked = ann.manage('build.promote', **build, seen=seen)
        self.assertEqual(asked['state'], 'requested')
        self.assertEqual(ann.manage('build.promote', **build, seen=seen), asked)
        self.assertEqual(states(), {'mailer-v1': 'listed', 'mailer-v2': 'staged'})
        command('approve', asked['request']['id'], '--yes', '--dir', '.pleiad/ben')
        self.assertEqual(ann.manage('build.promote', **build, seen=seen), {'state': 'listed'})
        ben.manage('build.retire', app='mailer', name='mailer-v1')
        self.assertEqual(states(), {'mailer-v1': 'retired', 'mailer-v2': 'listed'})
        self.refused('DENIED', ann.recover_secret, 'mailer/api-token')
        self.refused('NAME_FORM', ann.given_secret, 'api-token')
        self.refused('NAME_UNKNOWN', ann.given_secret, 'mailer/other')

    def test_data_owner(self):
        first, template = Path('alice.grant').read_text(), Path('notes-v2.json').read_text()
        descriptor = Path('alice.key').read_bytes()
        draft = ann.amend_grant(first, template=template)
        with connect('alice') as alice:
            shown = alice.show_grant(draft, first)
            grant = alice.sign_grant(draft, shown['statement_sha256'])
        self.assertTrue(shown['serial'] == 2 and shown['changes'] and shown['readers'], shown)
        self.refused('GRANT_OWNER', ann.sign_grant, draft, shown['statement_sha256'])
        self.assertEqual(ann.apply_grant(grant, descriptor), 3)
        self.refused('GRANT_OUTDATED', ann.apply_grant, first, descriptor)
        self.assertRaises(ValueError, ann.open_owner_key, grant, b'')
        self.assertRaises(TypeError, ann.open_owner_key, grant, None)
        self.assertRaises(pleiad.Error, ann.create_owner_key, None)
        Path('alice.grant').write_text(grant)

        draft = ann.draft_grant(template, 'note')
        other = ann.sign_grant(draft, ann.show_grant(draft)['statement_sha256'])
        self.refused('GRANT_OTHER', ann.open_owner_key, other, descriptor)
        with ann.open_owner_key(grant, descriptor) as key:
            for call in lambda: key.wrap(b'note'), key.rotate, lambda: key.store_blob('blob', b'x' * 64):
                self.assertRaises(pleiad.Error, call)
        self.assertRaises(pleiad.ClosedError, lambda: key.descriptor)

    def test_promotion(self):
        profile = json.loads(Path('v2.profile').read_text())
        ann.stage(ORDERS, 'billing', 'billing-v2', profile)
        review = ann.review(ORDERS, 'billing-v2')
        self.assertEqual(review.plan['document']['profile'], profile)
        self.assertRaises(pleiad.DeniedError, ann.promote, review)
        request = ann.request_promotion(review)
        self.refused('APPROVAL_FILE', ben.sign_approval, request, '0' * 64)
        for code, seen in ('POLICY_VERSION', '0' * 64), ('POLICY_VERSION', ''), ('JSON_MISSING', None):
            self.refused(code, ann.promote, dataclasses.replace(review, seen=seen), approvals=signed(request))
        ann.promote(review, approvals=signed(request))
        self.assertIn(('promote', None), [(e.get('op'), e.get('error')) for e in ann.audit(ORDERS)[0]['entries']])

    def test_vaults(self):
        vaults = ann.vaults()
        self.assertCountEqual(vaults, ann.registry(Path('.pleiad/registry').read_text().strip()))
        self.assertEqual(ann.call_vault(vaults[3], 'GET', '/v1/status')['vault_id'], vaults[3].id)
        self.assertTrue(ann.manage('vault.status', vault=vaults[0].id[:8])['trusted'])
        impostor = pleiad.Vault(vaults[0].id, vaults[1].endpoint)
        self.assertFalse(ann.manage('vault.status', vault=str(impostor))['trusted'])
        for path in '', '/v1/status\r\nx: y', '/v1/nothing':
            self.refused('NO_ROUTE', ann.call_vault, vaults[0], 'GET', path)

    def test_secrets(self):
        ann.create_secret('password', bytearray(b'a\0b'))
        self.assertEqual(ann.recover_secret('password'), b'a\0b')
        self.refused('NAME_TAKEN', ben.create_secret, 'password', b'other')
        self.refused('DENIED', ben.recover_secret, 'password')
        descriptor = ann.manage('key.descriptor', key='password')['descriptor'].encode()
        self.assertEqual(ann.recover_secret('password', descriptor=descriptor), b'a\0b')
        self.refused('ANCHOR_KEY', ann.recover_secret, 'other', descriptor=descriptor)

    def test_a_result_hides_its_data(self):
        self.assertNotIn('plaintext', repr(pleiad.Result(b'plaintext', 1)))

    def test_approvals(self):
        with ann.open_key('guarded') as key:
            self.refused('DENIED', key.sign, b'release')
            approvals = signed(key.request_approval(Operation.SIGN, b'release', reason='a test'))
            self.refused('STATEMENT_PARAMS', key.sign, b'another', approvals=approvals)
            self.assertEqual(len(key.sign(b'release', approvals=approvals)), 64)
            self.refused('STATEMENT_SPENT', key.sign, b'release', approvals=approvals)
        self.assertRaises(pleiad.ClosedError, key.sign, b'')

    def test_a_request_with_a_false_name(self):
        request = ann.open_key('guarded').request_approval(Operation.SIGN, b'release')
        shown, misnamed = ben.show_approval(request), request.replace('"guarded"', '"www"')
        self.assertEqual(shown['known_key'], 'guarded')
        self.assertIn('but calls it www', self.refused('APPROVAL_FILE', ben.show_approval, misnamed).message)
        self.refused('APPROVAL_FILE', ben.sign_approval, misnamed, shown['statement_sha256'])

    def test_a_name_is_never_a_path(self):
        for file in 'decoy', 'guarded', 'no name':
            Path(file).write_bytes(Path('.pleiad/keys/www.key').read_bytes())
        os.mkdir('www')
        for call in ann.open_key, ann.audit, ann.recover_secret:
            self.refused('NAME_UNKNOWN', call, 'decoy')
            self.refused('NAME_FORM', call, 'no name')
        with connect('.pleiad/cy') as cy:  # this folder has neither descriptor yet
            for text, name in ('guarded', 'guarded'), ('www', 'www'), ('./decoy', 'www'):
                self.assertEqual(cy.open_key(text).public_key(), ann.open_key(name).public_key())
                self.assertEqual(cy.manage('key.descriptor', key=text)['name'], name)

    def test_names_that_belong_to_others(self):
        for create, argument in (ann.create_secret, b'x'), (ann.create_key, 'p256'):
            self.refused('CALL_ARGUMENT', create, f'kv-{0:040}-{0:016}-00', argument)
            self.refused('CALL_ARGUMENT', create, 'new', argument, descriptor='.pleiad/keys/other.key')

    def test_a_token_is_not_echoed(self):
        for token in 'eyJhbGciOiJub25lIn0.e30.c2ln', 'Bearer eyJhbGciOiJub25lIn0.e30.' + 'A' * 5000:
            message = self.refused('FILE_MISSING', connect, token=token).message
            self.assertNotIn('eyJ', message)
            self.assertIn('not the token itself', message)

    def test_wrong_arguments(self):
        key = ann.open_key('www')
        for value in None, 5, 'text', [1]:
            self.assertRaises(TypeError, key.sign, value)
        self.assertRaises(TypeError, key.sign, b'', approvals='one')
        self.assertRaises(TypeError, ann.open_key, 5)
        self.assertRaises(TypeError, ann.create_key, 'new', 'p256', exportable='false')
        self.assertRaises(TypeError, connect, attested=None)
        self.assertRaises(ValueError, ann.open_key, 'www\0')
        self.assertRaises(ValueError, key.run, 99)
        self.assertRaises(ValueError, key.public_key, version=1 << 32 | 1)
        self.assertRaises(ValueError, ann.create_key, 'new', 'p256', policy='')
        self.assertRaises(pleiad.NotFoundError, ann.open_key, 'nothing')
        self.refused('INPUT_SIZE', key.sign, bytes(1 << 20))
        self.refused('SECRET_SIZE', ann.create_secret, 'new', bytes(65537))
        self.refused('SHARE_PARAMS', ann.create_secret, 'new', b'x', threshold=1)
        self.assertIn('only 4 vaults', self.refused('SPLIT_FEW', ann.create_secret, 'new', b'x', shares=5).message)
        self.refused('NAME_FORM', ann.create_secret, '../new', b'x')
        self.refused('CALL_ARGUMENT', ann.manage, 'key.melt', key='www')
        self.refused('CALL_ARGUMENT', ann.manage, 'approval.request', key='www', op='delete', name='v1')
        self.refused('JSON_TYPE', ann.manage, 'key.freeze', key=1)
        self.refused('JSON_LENGTH', ann.manage, 'key.freeze', key='www', approvals=[''] * 17)
        self.assertIn('/vault', self.refused('JSON_UNKNOWN', ann.manage, 'key.freeze', key='www', vault='a').message)

    def test_close_during_a_call(self):
        """This thread could not resume the vaults if the call held the interpreter's lock."""
        pids, client = json.loads(Path('vault-pids.json').read_text()), connect()
        key = client.open_key('www')
        with ThreadPoolExecutor() as pool:
            try:
                for pid in pids:
                    os.kill(pid, signal.SIGSTOP)
                call = pool.submit(key.sign, b'')
                while not any(frame.f_code is pleiad._native.Library.result.__code__
                              for frame in sys._current_frames().values()) and not call.done():
                    time.sleep(0.01)
                time.sleep(0.05)
                client.close()
                self.assertRaises(pleiad.ClosedError, key.sign, b'')
                self.assertFalse(call.done())
            finally:
                for pid in pids:
                    os.kill(pid, signal.SIGCONT)
            self.assertEqual(len(call.result()), 64)

    def test_fork(self):
        key, child = ann.open_key('www'), os.fork()
        if child == 0:
            try:
                self.assertRaises(pleiad.ClosedError, key.sign, b'')
                ann.close()
                os._exit(len(connect().open_key('www').sign(b'')))
            finally:
                os._exit(1)
        self.assertEqual((os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), len(key.sign(b''))), (64, 64))


class Long(Case):
    def test_every_type(self):
        for name in 'ed25519', 'p256', 'p384', 'secp256k1', 'rsa2048', 'rsa3072', 'rsa4096', 'ml_dsa_65':
            try:
                key = ann.create_key(name, name)
            except pleiad.Error as e:  # ML-DSA needs OpenSSL 3.5
                self.assertEqual((name, e.code), ('ml_dsa_65', 'NO_POST_QUANTUM'))
                continue
            key.verify(b'message', key.sign(b'message'))
            self.assertRaises(pleiad.MismatchError, key.verify, b'other', key.sign(b'message'))
            self.assertEqual((key.type, key.describe()['state']), (name, 'active'))
        for name in 'x25519', 'p256_ecdh', 'p384_ecdh':
            a, b = ann.create_key(name, name), ann.create_key(name + '-peer', name)
            self.assertEqual(a.agree(b.public_key(Format.RAW)), b.agree(a.public_key(Format.RAW)))
        key = ann.create_key('joint-p256', 'p256', threshold=2)
        key.verify(b'message', key.sign(b'message'))
        self.assertEqual(key.describe()['custody'], 'threshold')
        a, b = ann.create_key('joint-x25519', 'x25519', threshold=2), ann.open_key('x25519')
        self.assertEqual(a.agree(b.public_key(Format.RAW)), b.agree(a.public_key(Format.RAW)))
        key = ann.create_key('iv', 'aes256_gcm_caller_iv')
        self.assertEqual(len(key.run(Operation.WRAP, b'text', Options(plain_gcm=True, iv=b'twelve bytes')).data), 20)
        key = ann.create_key('mac', 'hmac_sha256', exportable=True)
        tag = key.mac(b'message')
        self.assertEqual((key.rotate(), len(key.export())), (2, 32))
        key.verify_mac(b'message', tag)
        self.assertRegex(ann.create_key('seed', 'bip32_seed').derive("m/0'"), '^xpub')

    def test_proofs_of_a_wrong_length(self):
        for verify in (ann.open_key('www').verify, ann.create_key('lengths', 'p256').verify,
                       ann.create_key('tags', 'hmac_sha256').verify_mac):
            for n in 0, 5, 65, 10000:
                self.assertRaises(pleiad.MismatchError, verify, b'message', bytes(n))

    def test_a_stored_blob(self):
        with ann.create_key('kek', 'aes256_gcm', threshold=1) as key:
            blob = key.wrap(b'text', context=b'one')
            self.refused('BLOB_CONTEXT', key.store_blob, 'stored', blob)
            stored = key.store_blob('stored', blob, context=b'one')
        self.assertEqual((stored.type, stored.unwrap(b'')), ('wrapped_blob', b'text'))
        self.assertRaises(pleiad.ClosedError, key.store_blob, 'other', blob)

    def test_audit_with_an_outdated_descriptor(self):
        ann.create_key('grown', 'p256', replicas=1, policy=command('policy', 'new', 'signing', '--client=ann'))
        Path('grown.old').write_bytes(Path('.pleiad/keys/grown.key').read_bytes())
        command('key', 'replicate', '--key=grown', '--replicas=2')
        self.assertEqual([v['error'] for v in ann.audit('grown')], ['', ''])
        self.assertEqual([v['error'] for v in ann.audit('./grown.old')], ['', 'NOT_A_MEMBER'])

    def test_an_application_creates_threshold_keys_with_an_approver(self):
        app = '--as=signer', '--measured=.pleiad/anchor.json', '--', sys.executable, '-c', '''if True:
            import pleiad
            with pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True, timeout=120) as c:
                for name in 'first', 'second':
                    key = c.create_key(name, 'ed25519', grant=open('signer.json').read(), threshold=2)
                    print(key.describe()['custody'])'''
        Path('signer.profile').write_text(command('sim', 'measure', '--run', *app))
        command('policy', 'new', 'signing', '--app=signer.profile', '--approver=ben', '--out=signer.json')
        command('team', 'add', '--policy=signer.json', 'signer', '--sign-with=.pleiad/ben/identity.pem')
        self.assertEqual(command('sim', 'run', *app).split(), ['threshold'] * 2)

    def test_cryptography(self):
        import jwt
        from pleiad.cryptography import private_key
        for name, algorithms in ('ed25519', ['EdDSA']), ('p384', ['ES384']), ('rsa2048', ['RS256', 'PS512']):
            key = ann.create_key('jwt-' + name, name)
            signer, public = private_key(key), key.public_key()
            key.rotate()
            for algorithm in algorithms:
                self.assertEqual(jwt.decode(jwt.encode({'a': 1}, signer, algorithm), public, [algorithm]), {'a': 1})

    def test_states_and_policies(self):
        key = ann.create_key('managed', 'aes256_gcm')
        self.assertIn({'name': 'managed'}, ben.manage('key.list')['keys'])
        self.assertIn('managed', [item['name'] for item in ben.manage('status')['items']])
        shown = ann.manage('policy.show', key='managed')['vaults'][0]
        for rule in shown['policy']['operations']:
            rule['allow'] = [op for op in rule['allow'] if op != 'wrap']
        change = {'key': 'managed', 'policy': shown['policy'], 'seen': shown['seen']}
        self.refused('POLICY_VERSION', ann.manage, 'policy.set', **{**change, 'seen': ''})
        ann.manage('policy.set', **change, approvals=approved(op='update_policy', **change))
        self.refused('DENIED', key.wrap, b'')
        for op, state in ('freeze', 'frozen'), ('unfreeze', 'active'), ('delete', 'deleted'), ('restore', 'frozen'):
            ann.manage('key.' + op, key='managed', approvals=approved(key='managed', op=op))
            self.assertEqual({v['state'] for v in ben.manage('key.status', key='managed')['vaults']}, {state})
        for op in 'delete', 'destroy':
            ann.manage('key.' + op, key='managed', approvals=approved(key='managed', op=op))
        self.assertNotIn({'name': 'managed'}, ben.manage('key.list')['keys'])

    def test_revoke_and_retire(self):
        profile = json.loads(Path('v2.profile').read_text())
        profile['measurements']['mrenclave'] = ['ab' * 32]
        for action, outcome in ('profile.revoke', 'dropped'), ('profile.retire', 'retired'):
            ann.stage(ORDERS, 'billing', outcome, profile)
            self.assertEqual(len(ann.manage('profile.list', key=ORDERS)['vaults'][0]['staged']), 1)
            if outcome == 'retired':
                review = ann.review(ORDERS, outcome)
                ann.promote(review, approvals=signed(ann.request_promotion(review)))
            self.assertEqual(ann.manage(action, key=ORDERS, name=outcome)['vaults'][0]['outcome'], outcome)

    def test_a_secret_with_approvals(self):
        policy = subprocess.check_output([os.environ['PLEIAD'], 'policy', 'new', 'secret', '--client=ann',
                                          '--approver=ben'])
        ann.create_secret('guarded-secret', bytes(65536), policy=policy)
        self.refused('DENIED', ann.recover_secret, 'guarded-secret')
        approvals = approved(key='guarded-secret', op='export')
        self.assertEqual(ann.recover_secret('guarded-secret', approvals=approvals), bytes(65536))

    def test_requests_that_are_not_signed(self):
        subprocess.run([os.environ['PLEIAD'], 'team', 'remove', 'agent2', '--out=roster.json'], check=True)
        self.refused('CALL_ARGUMENT', ben.sign_approval, Path('roster.json').read_text(), '')

    def test_everything_at_once(self):
        def work(client, name):
            key = client.create_key(name, 'aes256_gcm')
            client.create_secret(name + '-secret', key.wrap(name.encode()))
            client.audit(name)
            client.call_vault(client.vaults()[0], 'GET', '/v1/status')
            client.manage('key.list')
            client.manage('status')
            return key.unwrap(client.recover_secret(name + '-secret')).decode()
        for parallel in 0, 4:
            names = [f'busy-{parallel}-{i}' for i in range(8)]
            with connect(parallel_secrets=parallel) as client, ThreadPoolExecutor(8) as pool:
                self.assertEqual(list(pool.map(work, [client] * 8, names)), names)

    def test_exit_during_calls(self):
        program = '''if True:
            import hashlib, threading, pleiad
            key = pleiad.Client('.pleiad', as_owner=True, simulated=True).open_key('www')
            def work():
                try:
                    while key.sign(b''): pass
                except pleiad.ClosedError: pass
            for _ in range(8):
                threading.Thread(target=work, daemon=True).start()
            key.sign(b'')'''
        for _ in range(5):
            subprocess.run([sys.executable, '-c', program], check=True)

    def test_exit_while_clients_open(self):
        program = '''if True:
            import hashlib, threading, time, pleiad
            def work():
                try:
                    while pleiad.Client('.pleiad', as_owner=True, simulated=True): pass
                except pleiad.ClosedError: pass
            for _ in range(4):
                threading.Thread(target=work, daemon=True).start()
            time.sleep(0.3)'''
        for _ in range(25):
            subprocess.run([sys.executable, '-c', program], check=True)

    def test_odd_values_are_refused(self):
        key, vault = ann.open_key('www'), ann.vaults()[0]
        profile = Path('v2.profile').read_text()
        calls = [
            lambda v: pleiad.Client(v, simulated=True), lambda v: connect(anchor=v), lambda v: connect(identity=v),
            ann.open_key, ann.recover_secret, ann.audit, ann.show_approval, ann.manage, key.derive,
            lambda v: ann.load_key('www', os.fsencode(v)), lambda v: ann.create_key(v, 'p256'),
            lambda v: ann.create_key('odd', v), lambda v: ann.create_key('odd', 'p256', policy=v),
            lambda v: ann.create_key('odd', 'ed25519', grant=v, threshold=2), lambda v: ann.create_secret(v, b'x'),
            lambda v: ann.create_secret('odd', b'x', policy=v), lambda v: ann.create_secret('odd', b'x', grant=v),
            lambda v: ann.recover_secret('odd', descriptor=v), lambda v: key.sign(b'', scheme=v),
            lambda v: key.sign(b'', approvals=[v]), lambda v: key.verify(b'', os.fsencode(v)),
            lambda v: ann.stage(ORDERS, v, v, profile), lambda v: ann.stage(ORDERS, 'billing', 'odd', v),
            lambda v: ann.review(ORDERS, v), lambda v: ann.call_vault(vault, v, '/v1/status'),
            lambda v: ann.call_vault(vault, 'POST', '/v1/keys', v), lambda v: ann.manage('vault.status', vault=v),
            lambda v: ann.manage('approval.request', key='www', op=v),
            lambda v: ann.manage('approval.request', key='www', op='delete', requester=v),
            lambda v: ann.manage('policy.set', key='www', policy=v, seen=v),
            lambda v: ann.manage('key.delete', key='www', approvals=[v])]
        for n, call in enumerate(calls):
            for value in '', '{}', '%s%n', '\udcff', 'é' * 700, 'x' * 300000, '[' * 16 + ']' * 16:
                with self.subTest(call=n, value=ascii(value[:8])):
                    self.assertRaises((pleiad.Error, ValueError), call, value)
        for count in 'threshold', 'members', 'replicas', 'vendors':
            self.assertRaises(pleiad.Error, ann.create_key, 'odd', 'ed25519', **{'threshold': 2, count: 2 ** 31 - 1})
        self.refused('DESCRIPTOR_KIND', ann.recover_secret, 'www')


class VaultOutage(Case):
    """This runs last, because it outdates vault-pids.json."""

    def test_repeating_changes_that_missed_a_vault(self):
        profile = json.loads(Path('v2.profile').read_text())
        profile['measurements']['mrenclave'] = ['cd' * 32]
        holder = ann.manage('key.status', key=ORDERS)['vaults'][-1]['vault_id']
        vaults = json.loads(command('dev', 'status', '--json'))['vaults']
        os.kill(next(v['vault_pid'] for v in vaults if v['vault_id'] == holder), signal.SIGKILL)
        self.refused('KEYS_SOME', ann.stage, ORDERS, 'billing', 'missed', profile)
        review = ann.review(ORDERS, 'missed')
        self.refused('KEYS_SOME', ann.promote, review, approvals=signed(ann.request_promotion(review)))
        states = sorted(v['state'] for v in ann.manage('key.freeze', key='www')['vaults'])
        self.assertEqual(states, ['frozen'] * (len(states) - 1) + ['held'])  # A hold stops the copy that has missed it.
        command('dev', 'up')
        with connect() as again:
            again.promote(review, approvals=signed(again.request_promotion(review)))
            self.assertEqual([v['seen'] for v in again.manage('policy.show', key=ORDERS)['vaults']], [review.seen] * 4)
            again.promote(review)
            self.assertEqual({v['state'] for v in again.manage('key.freeze', key='www')['vaults']}, {'frozen'})
            again.manage('profile.retire', key=ORDERS, name='missed')
            self.refused('STAGED_NONE', again.request_promotion, review)


unittest.main()
