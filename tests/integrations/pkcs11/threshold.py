#!/usr/bin/python3
"""nginx serves TLS with a threshold RSA key on the reference deployment, while each vault in turn is stopped."""
import os
import re
import ssl

os.environ['MODULE'] = os.path.abspath(os.environ['MODULE'])

from harness.reference import Agent, Reference, end, ok, play, pleiad, read, run, said, skip, write  # noqa: E402
import nginx  # noqa: E402
from harness.constellation import holders, stop  # noqa: E402
from tools import MODULE, PKCS11_TOOL  # noqa: E402


def test():
    if not nginx.NGINX:
        return skip('nginx serves TLS', 'nginx is not installed')
    Reference()
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'web-rsa', '--threshold', '2')
    pleiad('key', 'create', '--type', 'p256', '--name', 'web')  # for the default server
    agent = Agent('run', *nginx.AGENT_OPTIONS)
    os.environ.update(PLEIAD_AGENT=agent.env['PLEIAD_AGENT'], PKCS11_MODULE_PATH=MODULE)
    nginx.certify('web', 'localhost', 'web.crt')
    with nginx.running() as (_, port):
        for number, vault in enumerate(holders('web-rsa'), 1):
            stop(vault)
            bodies = [nginx.fetch(port, version, 'rsa.test', 'rsa.crt')
                      for version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2) * 3]
            ok(f'nginx serves TLS 1.3 and 1.2 without member {number}', bodies == ['first'] * 6, bodies,
               read('nginx.log'), read(agent.log))
            pleiad('dev', 'up')
    done = run(*PKCS11_TOOL, '--list-objects', '--type', 'privkey')
    ok('the token offers no decryption', 'RSA' in done.stdout and 'decrypt' not in done.stdout
       and 'OAEP' not in done.stdout, said(done))
    done = run(*PKCS11_TOOL, '--decrypt', '--id', re.search(r'web-rsa\s+ID: +(\w+)', done.stdout)[1],
               '--mechanism', 'RSA-PKCS-OAEP', '--hash-algorithm', 'SHA256',
               '--input-file', write('sealed', bytes(256)))
    ok('and refuses it', 'CKR_KEY_FUNCTION_NOT_PERMITTED' in done.stderr, said(done))


play(test, end)
