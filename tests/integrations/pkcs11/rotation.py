#!/usr/bin/python3
"""A rotation stops no program whose public key others have pinned, whoever rotates and whichever agent serves."""
import json
import os
import re
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15

from harness.constellation import holders, stop
from harness.reference import Agent, Reference, end, ok, play, policy, read, run, said, write

MODULE = os.environ['PKCS11_MODULE_PATH'] = os.path.abspath(os.environ['MODULE'])
NOTICE_S = 6  # An agent notices another member's change within five seconds.


def tool(agent, *args):
    return run('pkcs11-tool', '--module', MODULE, *args, env=agent.env)


def public(team, key, version, form='pem', who='agent1'):
    return team.does(who, 'key', 'public', '--key', key, '--key-version', str(version), '--format', form)


def openssl(agent, command, uri, *args):
    option = '-key' if command == 'req' else '-sign'
    return run('openssl', command, '-engine', 'pkcs11', '-keyform', 'engine', option,
               f'pkcs11:token=pleiad;{uri};type=private', *args, env=agent.env)


def signs_as(team, agent, uri, key, version):
    done = openssl(agent, 'dgst', uri, '-sha256', '-out', 'signature', write('message', 'text'))
    return not done.returncode and not run('openssl', 'dgst', '-sha256', '-signature', 'signature', '-verify',
                                           write('public.pem', public(team, key, version)), 'message').returncode


def ssh_signs(team, agent, key, version):
    file = write(team.new_name('ssh') + '.pub', public(team, key, version, 'ssh'))
    return not run('ssh-keygen', '-Y', 'sign', '-f', file, '-n', 'file', input='text', env=agent.env).returncode


def ssh_signature_is_by(team, key, version):
    signature = team.does('agent1', 'sign', '--key', key, '--format', 'ssh', input='text')
    signers = write('signers', 'owner ' + public(team, key, version, 'ssh'))
    return not run('ssh-keygen', '-Y', 'verify', '-f', signers, '-I', 'owner', '-n', 'file', '-s',
                   write('ssh.sig', signature), input='text').returncode


def openpgp_signature_is_by(team, key, version):
    certificate = team.does('agent1', 'key', 'public', '--key', key, '--format', 'openpgp', '--user-id', 'Owner',
                            '--key-version', str(version))
    signature = team.does('agent1', 'sign', '--key', key, '--format', 'openpgp', write('message', 'text'))
    return not run('sqv', '--keyring', write('owner.asc', certificate), write('message.asc', signature),
                   'message').returncode


def certify(agent, label):
    """Stores a new certificate on the token, and returns it."""
    openssl(agent, 'req', 'object=' + label.replace('@', '%40'), '-x509', '-subj', '/CN=' + label, '-outform', 'der',
            '-out', 'new.der')
    done = tool(agent, '--write-object', 'new.der', '--type', 'cert', '--label', label)
    ok(f'the token takes a certificate for {label}', not done.returncode, said(done))
    with open('new.der', 'rb') as file:
        return file.read()


def certificate(agent, label):
    if tool(agent, '--read-object', '--type', 'cert', '--label', label, '--output-file', 'read.der').returncode:
        return None
    with open('read.der', 'rb') as file:
        return file.read()


def meanings(team, agent, key, identifier, version):
    """Whether each name for the key means this version."""
    return {'label': signs_as(team, agent, 'object=' + key, key, version),
            'id': signs_as(team, agent, 'id=%' + identifier, key, version),
            'ssh agent': ssh_signs(team, agent, key, version),
            'ssh key': team.does('agent1', 'key', 'public', '--key', key, '--format', 'ssh') ==
            public(team, key, version, 'ssh'),
            'ssh signature': ssh_signature_is_by(team, key, version),
            'OpenPGP': openpgp_signature_is_by(team, key, version)}


def start(team, who):
    return Agent(team.new_name('run'), '--dir', team.folder(who), '--policy', policy('transit'), '--ssh-keys', '*')


def signing_keys(team, first):
    keys = {'ec': ('01', 'EC:prime256v1'), 'rsa': ('02', 'rsa:2048')}
    for key, (identifier, kind) in keys.items():
        tool(first, '--keypairgen', '--key-type', kind, '--label', key, '--id', identifier)
    old = certify(first, 'ec')
    team.does('ann', 'key', 'rotate', '--key', 'ec', '--fresh')
    second = start(team, 'agent2')
    for key in keys:
        second.http('POST', f'/v1/transit/keys/{key}/rotate', '{}')
    time.sleep(NOTICE_S)
    for key, (identifier, _) in keys.items():
        for which, agent in ('its agent', first), ('an agent that starts later', second):
            found = meanings(team, agent, key, identifier, 1)
            ok(f'{key} still means its first version at {which}', all(found.values()), found)
        ok('its next version has a label, an id and an SSH key',
           signs_as(team, first, f'object={key}%402', key, 2) and ssh_signs(team, first, key, 2) and
           signs_as(team, first, f'id=%{identifier}%402', key, 2))
    signed = second.http('POST', '/v1/transit/sign/ec', '{"input": "dGV4dA=="}')[1]['data']['signature']
    ok('Transit signs with the newest', signed.startswith('vault:v3:'), signed)
    comments = re.findall(r'\S+$', run('ssh-add', '-L', env=first.env).stdout, re.M)
    ok('ssh is offered the pinned versions first', comments == ['ec', 'rsa', 'ec@3', 'ec@2', 'rsa@2'], comments)
    new = certify(first, 'ec@2')
    ok('each version keeps its certificate', (certificate(first, 'ec'), certificate(first, 'ec@2')) == (old, new))
    done = tool(first, '--delete-object', '--type', 'privkey', '--label', 'ec@2')
    ok('no program destroys the key through one version', done.returncode, said(done))

    team.does('ann', 'key', 'rotate', '--key', 'ec', '--min-version', '2')
    time.sleep(NOTICE_S)
    found = meanings(team, first, 'ec', '01', 2)
    ok('a retirement moves every name on', all(found.values()) and certificate(first, 'ec') == new, found)
    ok('and the numbered label stays', signs_as(team, first, 'object=ec%402', 'ec', 2))
    ok('but the retired version is gone', not signs_as(team, first, 'object=ec%401', 'ec', 1) and
       not ssh_signs(team, first, 'ec', 1))
    renewed = certify(first, 'ec')
    ok('a renewed certificate replaces that of its version',
       certificate(first, 'ec@2') == renewed and read(team.folder('agent1') + '/keys/ec.crt').count('BEGIN') == 2)
    by_quorum(team, 'key', 'rotate', '--key', 'ec', '--min-version', '1')
    time.sleep(NOTICE_S)
    ok('the quorum undoes that', signs_as(team, first, 'object=ec', 'ec', 1))
    ok('and the first certificate is still there', certificate(first, 'ec') == old)


def decrypting_keys(team):
    agent = Agent('own')
    tool(agent, '--keypairgen', '--key-type', 'rsa:2048', '--label', 'pkcs1', '--id', '03', '--usage-decrypt')
    tool(agent, '--keypairgen', '--key-type', 'EC:prime256v1', '--label', 'ecdh', '--id', '04', '--usage-derive')
    rsa, ecdh = (serialization.load_pem_public_key(team.does('ann', 'key', 'public', '--key', key).encode())
                 for key in ('pkcs1', 'ecdh'))
    for key in 'pkcs1', 'ecdh':
        team.does('ann', 'key', 'rotate', '--key', key)
    time.sleep(NOTICE_S)
    sealed = write('sealed', rsa.encrypt(b'hi', PKCS1v15()))
    done = tool(agent, '--decrypt', '--id', '03', '-m', 'RSA-PKCS', '-i', sealed)
    ok('PKCS#1 v1.5 decrypts for the first version', done.stdout == 'hi', said(done))
    peer = ec.generate_private_key(ec.SECP256R1())
    der = peer.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    done = tool(agent, '--derive', '--id', '04', '-m', 'ECDH1-DERIVE', '-i', write('peer', der), '-o', 'shared')
    with open('shared', 'rb') as file:
        ok('and so does ECDH agree', file.read() == peer.exchange(ec.ECDH(), ecdh), said(done))


def earlier_folder(team):
    """An earlier release has no such file, and has meant the newest version."""
    os.remove(team.folder('agent2') + '/keys/.pinned-since')
    time.sleep(2)
    agent = start(team, 'agent2')
    time.sleep(2)
    team.does('ann', 'key', 'rotate', '--key', 'rsa')
    time.sleep(NOTICE_S)
    ok('the folder of an earlier release keeps what it has meant', signs_as(team, agent, 'object=rsa', 'rsa', 2))
    assert agent.stop()
    os.remove(team.folder('agent2') + '/keys/.pinned-since')
    os.mkdir(team.folder('agent2') + '/keys/.pinned-since')  # Not even root can read or write this as a file.
    agent = start(team, 'agent2')
    ok('one that cannot note the time keeps meaning the newest', signs_as(team, agent, 'object=rsa', 'rsa', 3))
    ok('and its agent warns', agent.events('versions-unpinned'), read(agent.log))
    os.rmdir(team.folder('agent2') + '/keys/.pinned-since')


def approved_key(team):
    for purpose in 'signing', 'encryption', 'mac', 'owner':
        users = ['--client', 'ann'] * (purpose != 'owner')
        document = json.loads(team.does('ann', 'policy', 'new', purpose, *users, '--approver', 'ben'))
        rules = [rule for rule in document['operations'] if 'rotate' in rule['allow']]
        ok(f'{purpose}: a rotation needs approvals', rules and all('when' in rule for rule in rules), rules)
    write('root.json', team.does('ann', 'policy', 'new', 'signing', '--client', 'ann', '--approver', 'ben'))
    team.does('ann', 'key', 'create', '--type', 'p384', '--name', 'root', '--policy', 'root.json')
    command = 'key', 'rotate', '--key', 'root'
    done = team.at('cy', *command)
    ok('one administrator cannot rotate such a key', done.returncode == 1, said(done), read('root.json'))
    approval = team.approval('ann', *command)
    stop(next(iter(holders('root'))))
    team.at('ann', *command, *approval)
    ok('but can with an approval', public(team, 'root', 2, who='ann') != public(team, 'root', 1, who='ann'))
    team.does('ann', 'dev', 'up')
    done = team.at('cy', 'repair', '--key', 'root')
    ok('a replica that was away needs none', not done.returncode and 'version' in done.stdout, said(done))


def by_quorum(team, *command):
    team.does('ann', *command, *team.approval('ann', *command))


def delete(agent, key):
    agent.http('POST', f'/v1/transit/keys/{key}/config', '{"deletion_allowed": true}')
    agent.http('DELETE', '/v1/transit/keys/' + key)


def theft(team, thief):
    """The thief does all that an agent can, and the administrators follow the incident guide."""
    tool(thief, '--keypairgen', '--key-type', 'EC:prime256v1', '--label', 'ca', '--id', '07')
    old, first = certify(thief, 'ca'), public(team, 'ca', 1)
    thief.http('POST', '/v1/transit/keys/ca/rotate', '{}')
    thief.http('POST', '/v1/transit/keys/ca/config', '{"min_decryption_version": 2}')
    tool(thief, '--delete-object', '--type', 'cert', '--label', 'ca@1')
    tool(thief, '--set-id', '08', '--id', '07', '--type', 'privkey')
    write(team.folder('agent1') + '/keys/ca.labels', '{"labels": ["stolen"]}')
    delete(thief, 'ca')
    tool(thief, '--keypairgen', '--key-type', 'EC:prime256v1', '--label', 'ca', '--id', '07')
    name, = set(re.findall(r'ca\.deleted-[0-9a-f]{8}', json.dumps(team.status())))
    ok('the thief has locked the authority out', public(team, 'ca', 1) != first)
    team.does('ann', 'team', 'suspend', 'agent1')

    agent, files = start(team, 'agent2'), team.folder('agent2') + '/keys/ca'
    delete(agent, 'ca')
    by_quorum(team, 'key', 'restore', '--key', name)
    by_quorum(team, 'key', 'unfreeze', '--key', 'ca')
    by_quorum(team, 'key', 'rotate', '--key', 'ca', '--min-version', '1')
    team.at('agent2', 'status')
    agent.stop()
    if os.path.exists(files + '.labels'):
        os.remove(files + '.labels')
    write(files + '.id', '07')
    run('openssl', 'x509', '-inform', 'der', '-in', write('old.der', old), '-out', files + '.crt')
    agent = start(team, 'agent2')
    done = openssl(agent, 'req', 'id=%07;object=ca', '-new', '-subj', '/CN=ca', '-pubkey')
    ok('the authority is back with its old certificate', first in done.stdout and certificate(agent, 'ca') == old,
       said(done), read(agent.log))


def test():
    team = Reference()
    team.does('ann', 'team', 'set', '--p256', 'threshold', *team.quorum())
    agent = start(team, 'agent1')
    signing_keys(team, agent)
    decrypting_keys(team)
    earlier_folder(team)
    approved_key(team)
    theft(team, agent)


play(test, end)
