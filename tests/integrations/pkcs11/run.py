#!/usr/bin/python3
"""The PKCS#11 module in front of an agent and its vaults.

    run.py api        api.c, which can run under the sanitizers
    run.py programs   Debian's programs, which cannot load a sanitized module
    run.py java       keytool and a Java program, likewise
    run.py provider   OpenSSL's pkcs11-provider, likewise
"""
import os
import sys

for name in ('MODULE', 'MODULE_FILE', 'API'):
    os.environ[name] = os.path.abspath(os.environ[name])

import jvm  # noqa: E402
import nginx  # noqa: E402
import openssl_provider as provider  # noqa: E402
import tools  # noqa: E402
from harness.agents import Agent, end, ok, play, pleiad, read, run, write  # noqa: E402


def api():
    pleiad('dev', 'up', '--vaults', '3')
    agent = Agent('run')
    write('known', bytes(range(32)), 0o600)
    for name, kind in (('known-aes', 'aes256_gcm'), ('known-iv', 'aes256_gcm_caller_iv'),
                       ('known-hmac', 'hmac_sha256')):
        pleiad('key', 'import', 'known', '--type', kind, '--name', name)
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'joint', '--threshold', '2')
    done = run(os.environ['API'], env=agent.env)
    ok('the checks of api.c pass', done.returncode == 0 and '1..13' in done.stdout, done.stdout, done.stderr)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


def programs():
    pleiad('dev', 'up', '--vaults', '2')
    agent = Agent('run', *nginx.AGENT_OPTIONS)
    os.environ.update(PLEIAD_AGENT=agent.env['PLEIAD_AGENT'], PKCS11_MODULE_PATH=tools.MODULE)
    tools.test(agent)
    nginx.test(agent)


play({'api': api, 'programs': programs, 'java': jvm.test, 'provider': provider.test}[sys.argv[1]], end)
