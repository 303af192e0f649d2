#!/usr/bin/python3
"""Every route of Transit and every socket, for every kind of client and right. decisions/ has the routes of KV."""
import contextlib
import hashlib
import json
import os
import re
import struct

from harness import kms_client, native_socket as native, vault_keys
from harness.agents import EXAMPLES, connect, is_closed, receive_frame, take_vec, vec
from harness.reference import end, ok, play, read, skip, write
from harness.workloads import Site
from tcp_client import Connection

USER, MANAGER, STRANGER = 61001, 61002, 61003
USES = {'encrypt', 'decrypt', 'rewrap', 'datakey', 'sign', 'verify', 'hmac', 'read', 'list'}
RIGHTS = USES | {'create', 'rotate', 'configure', 'delete', 'restore'}
BACKUP = json.loads(read(vault_keys.RECORDED))['hmac']['backup']
# The right that each route needs. Its request is for the key `hmac`, and changes nothing except by a rotation.
KEY_ROUTES = {
    'PUT transit/encrypt/@': 'encrypt', 'PUT transit/decrypt/@': 'decrypt', 'PUT transit/rewrap/@': 'rewrap',
    'PUT transit/datakey/*/@': 'datakey', 'PUT transit/sign/@': 'sign', 'PUT transit/sign/@/*': 'sign',
    'PUT transit/verify/@': 'verify', 'PUT transit/verify/@/*': 'verify', 'PUT transit/hmac/@': 'hmac',
    'PUT transit/hmac/@/*': 'hmac', 'GET transit/keys/@': 'read', 'PUT transit/keys/@': 'create',
    'PUT transit/keys/@/rotate': 'rotate', 'PUT transit/keys/@/config': 'configure', 'DELETE transit/keys/@': 'delete',
    'PUT transit/restore': 'restore', 'PUT transit/restore/@': 'restore', 'PUT transit/keys/@/csr': 'sign',
    'PUT transit/keys/@/set-certificate': 'configure', 'GET transit/export/public-key/@': 'read',
    'GET transit/export/public-key/@/*': 'read', 'GET transit/export/certificate-chain/@': 'read',
    'GET transit/export/certificate-chain/@/*': 'read'}
PUBLIC_ROUTES = {'GET sys/init', 'GET sys/health', 'HEAD sys/health', 'GET sys/seal-status', 'GET sys/leader'}
# For each operation of the native socket on a key: the key, the data, and whether it needs --manage.
OPERATIONS = {
    'SIGN': ('ed', b'text', False), 'VERIFY': ('ed', b'text', False), 'ENCRYPT': ('aes', b'text', False),
    'DECRYPT': ('aes', bytes(32), False), 'MAC': ('hmac', b'text', False), 'MAC_VERIFY': ('hmac', b'text', False),
    'AGREE': ('ed', bytes(32), False), 'CERTIFICATES': ('ed', b'', False), 'STORE_CERTIFICATES': ('ed', b'', True),
    'SET': ('ed', b'\6subject', True), 'DELETE': ('spare', b'', True),
    'SIGN_SALTED': ('ed', bytes(36), False)}
ED25519, AES = 1, 4
EXPORTABLE, SESSION = 1, 128
NO_SIGN, NO_DECRYPT, NO_MODIFY, NO_COPY, NO_DESTROY = 1, 8, 32, 64, 128
GRPC_DENIED, SSH_FAILURE, SSH_SIGNATURE = 7, 5, 14
PATTERNS = ['aes', 'ed', 'hmac', 'spare', 'new-*']


def source(name):
    return read(os.path.join(EXAMPLES, '..', name))


ROUTES = {' '.join(row) for row in re.findall(r'\{"([A-Z]+)", "(.*?)",', source('daemons/agent/server/routes.c'))}
NUMBERS = dict(zip(re.findall(r'^    PL_AGENT_(\w+)', re.search(
    r'enum pl_agent_op \{.*?\};', source('integrations/agent_protocol/agent_protocol.h'), re.S)[0], re.M),
    [1, *range(3, 99)]))  # No operation has the number 2.


def request_for(route, mount='transit'):
    method, pattern = route.split()
    path = pattern.replace('transit', mount).replace('@', 'hmac').replace('*', 'sha2-256').replace('#', 'transit')
    return method, '/v1/' + path, json.dumps({'backup': BACKUP}) if 'restore' in route else None


def check_transit(who, send, rights):
    """The mount `other` has the same names, but its keys have a prefix that no rule allows."""
    allowed = {route for route in KEY_ROUTES if send(*request_for(route))[0] != 403}
    foreign = {route for route in KEY_ROUTES if send(*request_for(route, 'other'))[0] != 403}
    listed = set(send('LIST', '/v1/transit/keys')[1].get('data', {}).get('keys', ()))
    ok(f'{who} has exactly its routes, for its own keys', not foreign and 'other-hmac' not in listed
       and allowed == {route for route, right in KEY_ROUTES.items() if right in rights}
       and ('hmac' in listed) == ('list' in rights), allowed, foreign, listed)


def network_clients(site):
    connection = Connection(site.ports[0])
    for right in sorted(RIGHTS):
        role = site.token('approle', role_id=right, secret_id=site.secret_id)
        for kind, token in ('client', right * 4), ('role', role), ("client's child", site.child(right * 4)):
            check_transit(f'a {kind} with the right {right}', connection.sender(token), {right})
    check_transit('the token of --listen-user', connection.sender(read('token').strip()), USES)
    public = {route for route in ROUTES if connection.sender('')(*request_for(route))[0] != 403}
    ok('without a token, that connection gets only the status', public == PUBLIC_ROUTES, public)
    ok('a token does not log in as a certificate', site.ask(0, 'auth/cert/login', 'read' * 4, {})[0] == 403)
    ok('neither the right to encrypt nor to create alone makes a key by encrypting', all(
        site.ask(0, 'transit/encrypt/new-key', right * 4, {'plaintext': ''})[0] == 403
        for right in ('encrypt', 'create')))
    data = site.ask(0, 'transit/datakey/wrapped/aes', 'datakey' * 4, {})[1]['data']
    moved = site.ask(0, 'transit/rewrap/aes', 'rewrap' * 4, data)[1]['data']
    ok('a wrapped data key and a rewrap show no plaintext', set(data) == set(moved) == {'ciphertext', 'key_version'})
    restrictions = {'id': 'a', 'policies': ['a'], 'no_parent': True, 'num_uses': 1, 'period': 1, 'entity_alias': 'a'}
    ok('a restriction that a child token would lack is refused', all(
        site.ask(0, 'auth/token/create', 'read' * 4, {name: value})[0] == 400 for name, value in restrictions.items()))
    ok('so is a response that would not be wrapped',
       site.ask(0, 'transit/keys/aes', 'read' * 4, headers={'X-Vault-Wrap-TTL': '60'})[0] == 400)


@contextlib.contextmanager
def acting_as(user):
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)


def create_object(agent, label, kind=AES, flags=0, restrictions=0, public_label=b'', sealed=b'', raw=b''):
    """Returns the status, and the last field of the new key, which is the sealed form of a session key."""
    wanted = (struct.pack('>BBI', kind, flags | native.DETAILED | native.COMPLETE, 0) + vec(b'') * 3 + vec(label)
              + vec(b'') * 2 + bytes([restrictions]) + vec(b'') + vec(public_label) + vec(b'') + vec(sealed))
    status, _, data = agent.native(native.CREATE_OBJECT, data=wanted, extra=raw)
    return status, fields_of(data)[-1] if status == native.OK else None


def fields_of(complete_key):
    fields, rest = [], complete_key[6:]
    while rest:
        field, rest = take_vec(rest[1:] if len(fields) == 6 else rest)
        fields.append(field)
    return fields


def handle_of(agent, name):
    """The identity and the label, with which a request changes or deletes a key."""
    _, _, _, label, _, identity, *_ = fields_of(agent.native(*native.listing(name))[2])
    return vec(identity) + vec(label)


def ssh(agent, message):
    with connect(agent.dir + '/ssh.sock') as s:
        s.sendall(vec(message))
        return receive_frame(s)


def ssh_signing(agent, name):
    public = fields_of(agent.native(*native.listing(name))[2])[2]
    return b'\x0d' + vec(vec(b'ssh-ed25519') + vec(public)) + vec(b'text') + bytes(4)


def native_operations(agent):
    for operation, (key, data, manages) in OPERATIONS.items():
        denied = []
        for user, name in (USER, key), (MANAGER, 'other-hmac'), (MANAGER, key):
            extra = handle_of(agent, name) if operation in ('SET', 'DELETE') else b''
            with acting_as(user):
                denied.append(agent.native(NUMBERS[operation], name, data, extra)[0] == native.DENIED)
        ok(f'{operation} needs --{"manage" if manages else "allow"} for its key', denied == [manages, True, False],
           denied)
    with acting_as(USER):
        searches = (), ('other-ed',), ('', native.BY_LABEL + b'other-ed'), ('', native.BY_ID + b'other-ed')
        found = {name for each in searches for name in native.entries(agent.native(*native.listing(*each))[2])}
        ok("no search finds another user's key", found == {'aes', 'ed', 'hmac'}, found)
        ok('--allow neither generates nor imports a key', all(
            create_object(agent, label, restrictions=restrictions, raw=raw)[0] == native.DENIED
            for label in (b'', b'new-key') for restrictions in (0, NO_COPY) for raw in (b'', bytes(range(32)))))


def labels(agent):
    assert agent.native(native.SET, 'other-ed', native.SET_LABEL + b'new-taken', handle_of(agent, 'other-ed'))[0] == 0
    with acting_as(MANAGER):
        for label, status in (b'other-label', native.DENIED), (b'new-taken', native.EXISTS):
            got = [agent.native(native.SET, 'ed', attribute + label, handle_of(agent, 'ed'))[0]
                   for attribute in (b'\2', b'\3', b'\5')]
            got += create_object(agent, label)[0], create_object(agent, b'new-key', public_label=label)[0]
            ok(f"a user diverts no other user's search for {label.decode()}", got == [status] * 5, got)
        ok('nor for an id', agent.native(native.SET, 'ed', b'\1other-ed', handle_of(agent, 'ed'))[0] == native.EXISTS)
        ok('the handle of an earlier key deletes nothing',
           agent.native(native.DELETE, 'ed', extra=vec(b'earlier') + vec(b'ed'))[0] == native.NO_KEY)


def session_keys(agent):
    use = struct.pack('>BBI', native.ENCRYPT, 0, 0) + vec(b'') + vec(b'text') + vec(b'')
    with acting_as(MANAGER):
        sealed = create_object(agent, b'', flags=SESSION)[1]
        own = agent.native(NUMBERS['USE_SESSION_KEY'], data=use, extra=sealed)[0]
        ok('the copy of a session key has its type, and does not become exportable', native.INVALID
           == create_object(agent, b'new-key', flags=EXPORTABLE, sealed=sealed)[0]
           == create_object(agent, b'new-key', ED25519, sealed=sealed)[0])
    with acting_as(USER):
        ok('a session key serves only its user', own == native.OK
           and agent.native(NUMBERS['USE_SESSION_KEY'], data=use, extra=sealed)[0] == native.NO_KEY)


def ssh_and_kms(agent):
    own, foreign = ssh_signing(agent, 'ed'), ssh_signing(agent, 'other-ed')
    sealed = kms_client.Client(agent).call('Encrypt', kms_client.encode({1: b'seed'}))[1]
    assert ssh(agent, foreign)[0] == SSH_SIGNATURE
    with acting_as(USER):
        ok("ssh offers and uses only the user's keys", ssh(agent, b'\x0b')[1:5] == struct.pack('>I', 1)
           and (ssh(agent, own)[0], ssh(agent, foreign)[0]) == (SSH_SIGNATURE, SSH_FAILURE))
        ok('KMS serves no user who lacks its key', all(
            kms_client.Client(agent).call(method, kms_client.encode({1: sealed[1], 3: sealed[2]}))[0] == GRPC_DENIED
            for method in ('Status', 'Encrypt', 'Decrypt')))


def local_users(agent):
    secret = '/v1/secret/%s/shop/db'
    for user, option, rights, status in (USER, '--allow', USES, 403), (MANAGER, '--manage', RIGHTS, 204):
        with acting_as(user):
            check_transit(f'a user with {option}', agent.http, rights)
            ok(f'that user reads a secret, and gets {status} for its removal',
               (agent.http('GET', secret % 'data')[0], agent.http('DELETE', secret % 'metadata')[0]) == (200, status))
    with acting_as(STRANGER):
        ok('every socket disconnects a user without a rule',
           all(is_closed(connect(f'{agent.dir}/{name}.sock')) for name in ('agent', 'ssh', 'kms', 'transit')))
    for check in native_operations, session_keys, ssh_and_kms, labels:
        check(agent)


def restricted_keys(site):
    """The second agent learns the attributes from the team's records."""
    agent, second = site.agents
    create_object(agent, b'fixed', ED25519, restrictions=NO_SIGN | NO_MODIFY)
    create_object(agent, b'kept', restrictions=NO_DECRYPT | NO_COPY | NO_DESTROY)
    ok('no socket signs with a key that must not sign', second.put('sign/fixed', input='')[0] == 403
       and agent.native(native.SIGN, 'fixed', b'text')[0] == native.DENIED
       and ssh(agent, ssh_signing(agent, 'fixed'))[0] == SSH_FAILURE)
    sealed = second.put('encrypt/kept', plaintext='')[1]
    ok('nor does a batch or a rewrap decrypt with one that must not', second.put('rewrap/kept', **sealed)[0] == 403
       and second.put('decrypt/kept', batch_input=[sealed] * 2)[0] == 403)
    ok('KMS is unhealthy with a key that could not decrypt later',
       kms_client.Client(second).call('Status')[0] == GRPC_DENIED)
    ok('an unmodifiable key keeps its attributes', all(
        agent.native(native.SET, 'fixed', bytes([attribute]) + b'a', handle_of(agent, 'fixed'))[0] == native.DENIED
        for attribute in (1, 2, 5, 6)))
    ok('an uncopyable one gets no second label',
       agent.native(native.SET, 'kept', b'\3copy', handle_of(agent, 'kept'))[0] == native.DENIED)
    agent.put('keys/kept/config', deletion_allowed=True)
    ok('an indestructible one is not deleted', second.http('DELETE', '/v1/transit/keys/kept')[0] == 403
       and agent.native(native.DELETE, 'kept', extra=handle_of(agent, 'kept'))[0] == native.DENIED)
    ok("without --ssh-keys, a team's agent neither offers nor uses a key", ssh(second, b'\x0b') == b'\x0c' + bytes(4)
       and ssh(second, ssh_signing(second, 'ed'))[0] == SSH_FAILURE)
    agent.put('encrypt/implicit', plaintext='', exportable=True, deletion_allowed=True)
    keys = [agent.get('keys/' + name)[1] for name in ('implicit', 'aes', 'other-aes', 'fixed')]
    ok('no key is exportable or deletable unless its creator said so',
       not any(key['exportable'] or key['deletion_allowed'] for key in keys), keys)


def own_files(site):
    def refusal(mode, *options):
        os.chmod('refused', mode)
        return site.at('agent1', 'agent', '--socket-dir', 'refused', *options).stderr
    os.mkdir('refused')
    ok('nobody else may write to the socket directory', all('SOCKET_FOLDER' in refusal(m) for m in (0o720, 0o702)))
    ok('a token has at least 16 characters', 'must hold one token' in refusal(
        0o700, '--listen', '127.0.0.1:0', '--listen-token', write('short', 'a' * 15, 0o600)))
    ok('a generated token is private', os.stat('token').st_mode & 0o777 == 0o600 and len(read('token')) == 49)
    for option in ('--clients', 'clients.json'), ('--logins', 'main'):
        agent = site.agent('agent2', '--listen', '127.0.0.1:0', *option)
        ok(f"with {option[0]}, no token has the rights of the agent's user", 'token' not in os.listdir(agent.dir))
        agent.stop()


def start():
    site = Site()
    rules = {right: [{'keys': PATTERNS, 'operations': [right]}] for right in RIGHTS}
    write('clients.json', json.dumps({'clients': {right: {
        'token_sha256': hashlib.sha256(right.encode() * 4).hexdigest(), 'allow': rules[right]} for right in RIGHTS}}))
    site.document['pleiad_logins'] = 2
    site.document['policies'].update(rules)
    roles = site.mounts['approle']['roles']
    roles.update({right: {**roles['nightly'], 'role_id': right, 'policies': [right]} for right in RIGHTS})
    site.approve()
    patterns = ','.join([*PATTERNS, 'secret/shop/*'])
    agent = site.agent('agent1', '--logins', 'main', '--clients', 'clients.json', '--mount', 'other=other-',
                       '--listen', f'127.0.0.1:{site.ports[0]}', '--listen-token', 'token', '--listen-user', str(USER),
                       '--allow', f'{USER}={patterns}', '--manage', f'{MANAGER}={patterns}', '--ssh-keys', '*',
                       '--kms-key', 'other-aes', '--client-timeout', '600', '--replicas', '2')
    site.agents = [agent, site.agent('agent2', '--kms-key', 'kept')]
    site.store('first')
    for name in 'aes', 'spare':
        assert agent.native(*native.creation(name, native.AES))[0] == native.OK
    for name in 'ed', 'hmac', 'other-ed', 'other-hmac', 'other-aes':
        kind = {'ed': 'ed25519', 'hmac': 'hmac', 'aes': 'aes256-gcm96'}[name.removeprefix('other-')]
        assert agent.put('keys/' + name, type=kind)[0] == 200
    return site


def can_change_user():
    with contextlib.suppress(OSError), acting_as(USER):
        return True
    return False


def test():
    keyless = {route for route in ROUTES if re.match(r'\w+ (sys/|auth/|transit/(random|hash|keys$))', route)}
    ok('each route and operation of the agent has an expected right', ROUTES - keyless == set(KEY_ROUTES)
       and set(NUMBERS) - set(OPERATIONS) == {'LIST', 'PING', 'CREATE_OBJECT', 'USE_SESSION_KEY'}, ROUTES, NUMBERS)
    site = start()
    network_clients(site)
    if can_change_user():
        os.chmod('.', 0o711)
        local_users(site.agents[0])
    else:
        skip('local users have only their own rights', 'only root may act as another user')
    restricted_keys(site)
    own_files(site)


play(test, end)
