#!/usr/bin/python3
"""Transit's public keys, certificate requests and certificate chains, for each type, whole and threshold. TAP.

ML-DSA is tested only with --post-quantum, which runs all programs with OpenSSL 3.5.
"""
import base64
import os
import re
import sys

from harness import openssl35
from harness.agents import must, work
from harness.reference import Reference, end, ok, play, policy, read, run, said, skip

TYPES = read(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../core/key/type.def'))
SYMMETRIC = 'aes256-gcm96', 'hmac'
THRESHOLD = 'ed25519', 'ecdsa-p256', 'rsa-2048'


def openssl(*args, input=''):
    return must('openssl', *args, input=input)


def der(pem):
    return base64.b64decode(re.sub('-----.*', '', pem))


def elements(sequence):
    """The encodings of the elements of a DER sequence."""
    def split(data):
        extra = data[1] & 127 if data[1] > 127 else 0
        end = 2 + extra + (int.from_bytes(data[2:2 + extra], 'big') if extra else data[1])
        return data[:end], data[2 + extra:end], data[end:]
    rest = split(sequence)[1]
    while rest:
        element, _, rest = split(rest)
        yield element


def is_request_of(agent, name, version, pem, template):
    """The system's `openssl` may lack ML-DSA, so the vaults verify those signatures."""
    info, _, signature = elements(der(pem))
    _, subject, key, attributes = elements(info)
    data = agent.get(f'export/public-key/{name}/{version}')[1]
    if data['type'] == 'ml-dsa':
        proof = f'vault:v{version}:' + base64.b64encode(signature[5:]).decode()
        valid = agent.put('verify/' + name, input=base64.b64encode(info).decode(), signature=proof)[1]['valid']
    else:
        valid = 'verify OK' in said(run('openssl', 'req', '-noout', '-verify', input=pem))
    wanted = list(elements(next(elements(der(template)))))[1::2] if template else [b'\x30\0', b'\xa0\0']
    return valid and key.endswith(der(data['keys'][str(version)])) and [subject, attributes] == wanted


def requests(agent, name, template):
    assert agent.put(f'keys/{name}/rotate')[0] == 200
    described = {number: entry['public_key'].strip() for number, entry in agent.get('keys/' + name)[1]['keys'].items()}
    for path, numbers in ('', '12'), ('/latest', '2'), ('/1', '1'), ('/v2', '2'):
        keys = agent.get(f'export/public-key/{name}{path}')[1].get('keys', {})
        ok(f'{name}{path} is exported',
           {n: key.strip() for n, key in keys.items()} == {n: described[n] for n in numbers})
    for version, body in (2, {}), (2, {'csr': template}), (1, {'csr': template, 'version': 1}):
        code, data = agent.put(f'keys/{name}/csr', **body)
        ok(f'{name} signs a request with {list(body)}',
           code == 200 and is_request_of(agent, name, version, data['csr'], body.get('csr')), data)


def certify(agent, name, template, version):
    request = agent.put(f'keys/{name}/csr', csr=template, version=version)[1]['csr']
    return openssl('x509', '-req', '-CA', 'root.pem', '-CAkey', 'root.key', input=request) + read('root.pem')


def chains(team, agent, name, template):
    route = f'keys/{name}/set-certificate'
    first, second = (certify(agent, name, template, version) for version in (1, 2))
    code, data = agent.put(route, certificate_chain=first, version=1)
    exported = agent.get('export/certificate-chain/' + name)[1].get('keys')
    described = {n: entry['certificate_chain'] for n, entry in agent.get('keys/' + name)[1]['keys'].items()}
    ok(f'{name} has a chain for its version', code == 200 and exported == {'1': first.strip()}
       and described == {'1': first.strip(), '2': ''}
       and read(f'{team.folder("agent1")}/keys/{name}.crt') == first, data)
    return second


def refusals(agent, name, chain):
    route = f'keys/{name}/set-certificate'
    for what, (code, data), cause in (
            ('a missing version', agent.get(f'export/public-key/{name}/3'), 'no version 3'),
            ('version 0', agent.put(f'keys/{name}/csr', version=0), 'no version 0'),
            ('a word for a version', agent.get(f'export/public-key/{name}/first'), 'not a number'),
            ('a malformed template', agent.put(f'keys/{name}/csr', csr='text'), 'not a certificate request'),
            ('no chain', agent.put(route), 'not a chain'),
            ('a private key', agent.put(route, certificate_chain=chain + '-----BEGIN PRIVATE KEY-----'), 'private key'),
            ('a malformed chain', agent.put(route, certificate_chain='text'), 'not a chain'),
            ("another version's chain", agent.put(route, certificate_chain=chain, version=1), 'not for version 1'),
            ("another key's chain", agent.put(route, certificate_chain=read('root.pem')), 'not for version 2'),
            ('the export of no chain', agent.get(f'export/certificate-chain/{name}/2'), 'set-certificate'),
            *((f'{verb} of {kind}', answer, 'no public key') for kind in SYMMETRIC for verb, answer in (
                ('an export', agent.get('export/public-key/' + kind)), ('a request', agent.put(f'keys/{kind}/csr'))))):
        ok(f'{what} is refused', code == 400 and cause in str(data), code, data)
    ok('an unknown key is not found', agent.get('export/public-key/none')[0] == 404)
    ok('no private key is exported', agent.get('export/signing-key/' + name)[0] == 404)
    code, _ = agent.put(route, certificate_chain=chain)
    exported = agent.get('export/certificate-chain/' + name)[1]['keys']
    ok('each version keeps its chain', code == 200 and exported['2'] == chain.strip() != exported['1'], exported)
    assert agent.put(f'keys/{name}/config', min_decryption_version=2)[0] == 200
    ok('a retired version is neither exported nor used',
       list(agent.get('export/public-key/' + name)[1]['keys']) == ['2']
       and agent.get(f'export/public-key/{name}/1')[0] == agent.put(f'keys/{name}/csr', version=1)[0] == 400)


def test():
    kinds = set(re.findall(r'\.transit = "(.*?)"', TYPES))
    if '--post-quantum' not in sys.argv:
        kinds.remove('ml-dsa')
    elif installed := openssl35.install(work):
        os.environ.update(installed[1], PATH=os.path.dirname(installed[0]) + ':' + os.environ['PATH'])
    else:
        return skip('ML-DSA', openssl35.MISSING)
    team = Reference()
    team.does('ann', 'team', 'set', '--p256', 'threshold', *team.quorum())
    agent = team.agent()
    openssl('req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', 'root.key', '-subj', '/CN=root',
            '-out', 'root.pem')
    template = openssl('req', '-new', '-key', 'root.key', '-subj', '/O=Example/CN=ca.example.org', '-addext',
                       'subjectAltName=DNS:ca.example.org', '-addext', 'basicConstraints=critical,CA:true')
    for kind in sorted(kinds):
        more = {'parameter_set': '65'} if kind == 'ml-dsa' else {}
        code, data = agent.put('keys/' + kind, type=kind, exportable=kind in THRESHOLD, **more)
        assert code == 200, data
        if kind in THRESHOLD[:2]:
            assert agent.put('keys/threshold-' + kind, type=kind)[0] == 200
        elif kind in THRESHOLD:
            team.does('agent1', 'key', 'create', '--type', 'rsa2048', '--name', 'threshold-' + kind, '--threshold', '2',
                      '--policy', policy('transit'))
        for name in [kind] * (kind not in SYMMETRIC) + ['threshold-' + kind] * (kind in THRESHOLD):
            shared = '"threshold"' in team.does('agent1', 'key', 'describe', '--key', name, '--json')
            assert shared == (name != kind), name
            requests(agent, name, template)
            if kind != 'ml-dsa':
                last = name, chains(team, agent, name, template)
    refusals(agent, *last)
    ok('the agent ends cleanly', agent.stop())


play(test, end)
