#!/usr/bin/python3
"""Who may decrypt with PKCS#1 v1.5 on the reference deployment, and what a service's agent asks about other keys."""
import json
import os
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15

from harness.killing import can_kill, kill
from harness.reference import Agent, Reference, end, ok, play, read, run, said, write

TOOL = 'pkcs11-tool', '--module', os.path.abspath(os.environ['MODULE'])


def tool(agent, *args):
    return run(*TOOL, *args, env={**agent.env, 'PLEIAD_PKCS11_DEBUG': '1'})


def sealed(team, key):
    public = serialization.load_pem_public_key(team.does('ann', 'key', 'public', '--key', key).encode())
    return write('sealed', public.encrypt(b'hello', PKCS1v15()))


def change_policy(team, key, change):
    document = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
    change(document)
    file = write('policy.json', json.dumps(document))
    approval = team.approval('ann', 'approval', 'request', '--key', key, '--op', 'update-policy', '--policy', file)
    team.does('ann', 'policy', 'set', '--key', key, '--yes', file, *approval)


def allow_padding(document):
    for rule in document['operations']:
        if 'unwrap' in rule.get('allow', ()):
            rule['allow'].append('unwrap_pkcs1')


def command(team):
    team.does('ann', 'key', 'create', '--type', 'rsa2048', '--name', 'old', '--replicas', '1')
    file = sealed(team, 'old')

    def unwrap(*options):
        return team.at('ann', 'unwrap', '--key', 'old', '--scheme', 'pkcs1', *options, file)

    done = unwrap('--key-version', '1')
    ok('the default policy does not allow the padding', done.returncode and 'unwrap_pkcs1' in done.stderr, said(done))
    change_policy(team, 'old', allow_padding)
    team.does('ann', 'key', 'rotate', '--key', 'old')
    ok('the quorum adds it', unwrap('--key-version', '1').stdout == 'hello')
    done = unwrap()
    ok('no version is guessed', done.returncode and 'name the key version' in done.stderr, said(done))
    for op in 'unwrap', 'unwrap_pkcs1':
        quota = {'id': op, 'ops': [op], 'max': 1, 'per': '1d', 'by': 'key'}
        change_policy(team, 'old', lambda document: document.update(quotas=[quota]))
        ok(f'a quota on {op} counts it', [unwrap('--key-version', '1').stdout for _ in range(2)] == ['hello', ''])
    denial = {'id': 'never', 'deny': ['unwrap'], 'to': ['*']}
    change_policy(team, 'old', lambda p: p.update(quotas=[], operations=[*p['operations'], denial]))
    ok('a denial of unwrap applies', unwrap('--key-version', '1').returncode)


def decrypt(team, agent, key):
    return tool(agent, '--decrypt', '--id', key.encode().hex(), '-m', 'RSA-PKCS', '-i', sealed(team, key))


def generate(agent, key, *options):
    return tool(agent, '--keypairgen', '--key-type', 'rsa:2048', '--label', key, '--id', key.encode().hex(), *options)


def agents(team, service):
    own = Agent('run')
    generate(own, 'disk')
    done = decrypt(team, own, 'disk')
    ok('a key that PKCS#11 generates decrypts', done.stdout == 'hello' and not own.events('key-padding'), said(done))
    done = generate(own, 'signer', '--usage-sign')
    ok('a template without CKA_DECRYPT does not give the padding', done.returncode == 0
       and 'unwrap_pkcs1' not in team.does('ann', 'policy', 'render', '--key', 'signer'), said(done))
    generate(service, 'mail')
    done = decrypt(team, service, 'mail')
    ok('but not under an approved policy without the padding, of which the agent warns',
       done.returncode and 'unwrap_pkcs1' in done.stderr and service.events('key-padding'), said(done))
    change_policy(team, 'mail', allow_padding)
    done = decrypt(team, service, 'mail')
    ok('until the quorum adds it', done.stdout == 'hello', said(done), read(service.log))


def listings(team, service):
    def requests():
        """Lists the token. The agent logs each refusal, and the key's log has each request of a principal."""
        time.sleep(5.1)  # for so long, the agent relies on the team's records and on a description
        listed = 'foreign' in tool(service, '--list-objects').stdout
        audited = team.does('ann', 'audit', 'read', '--key', 'foreign').count('clients/reader')
        return listed, read(service.log).count('"key":"foreign"'), audited

    def admit(document):
        document['principals']['clients']['reader'] = {**document['principals']['clients']['ann'], 'member': 'agent1'}
        document['operations'].append({'id': 'reader', 'allow': ['describe'], 'to': ['clients/reader']})

    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'foreign')
    first, second = requests(), requests()
    ok('only the first listing asks for a key that the vaults deny', first == second == (False, 1, 0), first, second)
    change_policy(team, 'foreign', admit)
    first, second = requests(), requests()
    ok('a change of its policy is noticed', first[0] and first[2], first)
    ok('a key that the agent may only describe is not described again', first == second, first, second)


def interrupted(team):
    """The agent dies once the team's record has the new key."""
    if not can_kill('a creation that is interrupted', ok):
        return
    dying = Agent('dying', env={**os.environ, **kill('send:*:POST:/v1/keys/*/activate')})
    done = tool(dying, '--keypairgen', '--key-type', 'EC:prime256v1', '--label', 'narrow', '--allowed-mechanisms',
                'ECDSA-SHA256')
    team.at('ann', 'repair', '--all')
    team.does('ben', 'key', 'public', '--key', 'narrow')
    ok('a key whose creation a repair finishes has its restrictions',
       done.returncode and 'mechanisms' in json.loads(read(team.folder('ben') + '/keys/narrow.labels')), said(done))


def test():
    team = Reference()
    command(team)
    service = team.agent()
    agents(team, service)
    listings(team, service)
    interrupted(team)


play(test, end)
