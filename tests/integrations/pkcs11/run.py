#!/usr/bin/python3
"""The PKCS#11 module in front of an agent and its vaults.

    run.py api        api.c, which can run under the sanitizers
    run.py programs   Debian's programs, which cannot load a sanitized module
    run.py java       keytool and a Java program, likewise
    run.py provider   OpenSSL's pkcs11-provider, likewise
"""
import os
import pwd
import sys

for name in ('MODULE', 'MODULE_FILE', 'API'):
    os.environ[name] = os.path.abspath(os.environ[name])

import jvm  # noqa: E402
import nginx  # noqa: E402
import openssl_provider as provider  # noqa: E402
import tools  # noqa: E402
from harness.agents import Agent, end, ok, play, pleiad, read, run, skip, vec, write  # noqa: E402
from harness.native_socket import COMPLETE, CREATE_OBJECT, DENIED, DETAILED, EXISTS, OK, P256  # noqa: E402


def api():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '3')
    agent = Agent('run')
    write('known', bytes(range(32)), 0o600)
    for name, kind in (('known-aes', 'aes256_gcm'), ('known-iv', 'aes256_gcm_caller_iv'),
                       ('known-hmac', 'hmac_sha256')):
        pleiad('key', 'import', 'known', '--type', kind, '--name', name)
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'joint', '--threshold', '2')
    done = run(os.environ['API'], env=agent.env)
    ok('the checks of api.c pass', done.returncode == 0 and '1..18' in done.stdout, done.stdout, done.stderr)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


def labels_of_other_users():
    if os.geteuid() != 0:
        return skip("a user's labels", 'only root may act as another user')
    pleiad('key', 'create', '--type', 'p256', '--name', 'site')
    write('.pleiad/keys/site.labels', '{"labels": ["www site"]}')
    agent = Agent('shared', '--manage', 'nobody=www*')
    os.chmod('.', 0o711)

    def create(label):
        key = P256 + bytes([COMPLETE | DETAILED]) + bytes(4) + vec(b'') * 3 + vec(label) + vec(b'') * 2
        os.seteuid(pwd.getpwnam('nobody').pw_uid)
        try:
            return agent.native(CREATE_OBJECT, data=key + b'\0' + vec(b'') * 4)[0]
        finally:
            os.seteuid(0)

    statuses = [create(label) for label in (b'www own', b'www own', b'www site', b'mail')]
    ok("a user repeats a label of their own, but takes neither another's nor one outside their patterns",
       statuses == [OK, OK, EXISTS, DENIED], statuses)


def programs():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    agent = Agent('run', *nginx.AGENT_OPTIONS)
    os.environ.update(PLEIAD_AGENT=agent.env['PLEIAD_AGENT'], PKCS11_MODULE_PATH=tools.MODULE)
    tools.test(agent)
    nginx.test(agent)
    labels_of_other_users()


play({'api': api, 'programs': programs, 'java': jvm.test, 'provider': provider.test}[sys.argv[1]], end)
