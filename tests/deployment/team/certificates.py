#!/usr/bin/python3
"""A client presents a certificate chain from a CA, out of its key file."""
import datetime
import hashlib
import json
import re

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from harness.reference import Reference, end, ok, play, write

DIGITAL_SIGNATURE, KEY_AGREEMENT, KEY_CERT_SIGN = 0, 4, 5


class Holder:
    """A key and its certificate. A name with a dot is a client's, and any other a CA's."""

    def __init__(self, name, issuer=None, key=None, days=(-90, 90), purpose=ExtendedKeyUsageOID.CLIENT_AUTH,
                 usage=None):
        self.key = key or ec.generate_private_key(ec.SECP256R1())
        self.name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        issuer = issuer or self
        dates = (datetime.datetime.utcnow() + datetime.timedelta(days=n) for n in days)
        draft = x509.CertificateBuilder(issuer.name, self.name, self.key.public_key(), x509.random_serial_number(),
                                        *dates).add_extension(x509.BasicConstraints('.' not in name, None), True)
        if '.' in name:
            draft = draft.add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), False)
            draft = draft.add_extension(x509.ExtendedKeyUsage([purpose]), False)
        if usage is not None:
            draft = draft.add_extension(x509.KeyUsage(*(bit == usage for bit in range(9))), True)
        self.pem = draft.sign(issuer.key, SHA256()).public_bytes(Encoding.PEM).decode()
        self.private = self.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()


def create_key(team, root):
    policy = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client=ann'))
    spki = root.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    client, = policy['principals']['clients']
    policy['principals']['clients'][client] = {
        'kind': 'key', 'ca_sha256': hashlib.sha256(spki).hexdigest(), 'san': 'dns:web.example'}
    file = write('policy.json', json.dumps(policy))
    create = 'key', 'create', '--type=ed25519', '--name=tokens', '--policy', file
    ok('a key for a certificate needs the quorum', 'TEAM_CONSENT' in team.at('ann', *create).stderr)
    team.does('ann', 'team', 'add', '--policy', file, 'web', *team.quorum())
    ok('and must stay in the vaults', 'only unexportable' in team.at('ann', *create, '--exportable').stderr)
    team.does('ann', *create)
    ok('its creator cannot sign', 'DENIED' in team.at('ann', 'sign', '--key=tokens').stderr)


def test():
    root, other = Holder('root', key=rsa.generate_private_key(65537, 2048)), Holder('other')
    middle = Holder('middle', root, usage=KEY_CERT_SIGN)
    web = Holder('web.example', middle)
    cas, team = middle.pem + root.pem, Reference()
    whole = web.private + web.pem + cas
    create_key(team, root)

    def sign(file):
        return team.at('ann', 'sign', '--key=tokens', '--identity', write('web.pem', file, 0o600))

    def issued(name='web.example', issuer=middle, **more):
        leaf = Holder(name, issuer, **more)
        return leaf.private + leaf.pem + cas

    for what, file in {
        'the key, the leaf and its CAs': whole,
        'the root first and the key last': root.pem + middle.pem + web.pem + web.private,
        'text between the blocks, saved on Windows':
            whole.replace('-----BEGIN', 'Bag Attributes\n-----BEGIN').replace('\n', '\r\n').encode('utf-16'),
        'repeated, unrelated and cross-signed CAs':
            whole + cas + Holder('middle').pem + Holder('root', other, root.key).pem,
        'an expired leaf after the present one': whole + Holder('web.example', middle, web.key, (-9, -1)).pem,
    }.items():
        done = sign(file)
        ok(f'it signs with {what}', done.returncode == 0, done.stderr)
    third = Holder('third', middle)
    fourth, signer = Holder('fourth', third), Holder('signer', root, usage=DIGITAL_SIGNATURE)
    for what, file, cause in [
        ('the key alone', web.private, 'DENIED'),
        ('another name', issued('mail.example'), 'DENIED'),
        ('another CA', issued(issuer=other) + other.pem, 'DENIED'),
        ('a chain without its root', web.private + web.pem + middle.pem, 'CN=root is missing'),
        ("another key's chain", other.private + web.pem + cas, 'for another key'),
        ('an expired leaf', issued(days=(-9, -1)), 'valid from'),
        ("a server's certificate", issued(purpose=ExtendedKeyUsageOID.SERVER_AUTH), 'does not allow clientAuth'),
        ('a leaf that may not sign', issued(usage=KEY_AGREEMENT), 'key usage'),
        ('a CA that may not issue', issued(issuer=signer) + signer.pem, 'key usage'),
        ('a leaf as the issuer', issued(issuer=web) + web.pem, 'basic constraints'),
        ('an Ed25519 key', issued(key=ed25519.Ed25519PrivateKey.generate()), 'the key is Ed25519'),
        ('five certificates', issued(issuer=fourth) + fourth.pem + third.pem, 'more than 4'),
        ('a damaged certificate', whole.replace(middle.pem.splitlines()[2] + '\n', ''), 'certificate 2'),
    ]:
        done = sign(file)
        ok(f'refused: {what}', done.returncode == 1 and cause in done.stderr, done.stderr)

    team.take_over_hosts()
    for what, file, named in [
        ('an unauthorised caller', issued('mail.example', days=(-80, 5)), set()),
        ('a short-lived certificate', issued(days=(-1, 5)), set()),
        ('an authorised caller', issued(days=(-80, 5)), {'dns:web.example'}),
    ]:
        sign(file)
        logged = {re.fullmatch('(.*), CA [0-9a-f]{32}', event['caller'])[1]
                  for host in team.hosts for event in host.events('caller-certificate-expiring')}
        ok(f'the vaults {"warn" if named else "do not warn"} of the expiry of {what}', logged == named, logged)


play(test, end)
