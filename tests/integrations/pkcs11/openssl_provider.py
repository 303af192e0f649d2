"""OpenSSL's pkcs11-provider with the module. Debian 12 lacks it; OPENSSL_MODULES may name the folder of a build."""
import json
import os
import signal
import socket
import ssl
import subprocess

from harness.e2e_scene import free_port
from tools import MODULE, public_key, verifies
from harness.agents import Agent, must, ok, path, pleiad, read, run, skip, start, until, write

CONFIG = f'''openssl_conf = init
[init]
providers = providers
[providers]
default = builtin
pkcs11 = pkcs11
[builtin]
activate = 1
[pkcs11]
pkcs11-module-path = {MODULE}
activate = 1
'''


def handshake(port, certificate):
    context = ssl.create_default_context(cafile=certificate)
    try:
        with socket.create_connection(('127.0.0.1', port)) as s, context.wrap_socket(s, server_hostname='web') as tls:
            return tls.version()
    except ConnectionRefusedError:
        return None


def use(name, token, digest, env):
    uri = f'pkcs11:token={token};object={name};type=private'
    must('openssl', 'pkeyutl', '-sign', '-inkey', uri, '-rawin', *digest, '-in', 'message', '-out', name + '.sig',
         env=env)
    ok(f'pkcs11-provider signs with the key {name}', verifies(name, *digest))
    must('openssl', 'req', '-x509', '-key', uri, '-subj', '/CN=web', '-addext', 'subjectAltName=DNS:web', '-out',
         name + '.crt', env=env)
    ok('certifies it', must('openssl', 'x509', '-in', name + '.crt', '-noout', '-pubkey') == read(public_key(name)))
    port = free_port()
    server = start('openssl', 's_server', '-accept', f'127.0.0.1:{port}', '-www', '-key', uri, '-cert', name + '.crt',
                   env={**os.environ, **env}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    ok('and serves TLS 1.3 with it', until(lambda: handshake(port, name + '.crt')) == 'TLSv1.3')
    server.kill()


def test():
    env = {'OPENSSL_CONF': path(write('provider.cnf', CONFIG))}
    folder = os.environ.get('OPENSSL_MODULES') or must('openssl', 'info', '-modulesdir').strip()
    if not os.path.exists(folder + '/pkcs11.so'):
        return skip("OpenSSL's pkcs11-provider", 'pkcs11-provider is not installed')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4')
    agent = Agent('run')
    env['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    write('message', 'A message to sign.\n')
    done = run('openssl', 'genpkey', '-propquery', '?provider=pkcs11', '-algorithm', 'EC', '-pkeyopt',
               'ec_paramgen_curve:P-256', '-pkeyopt', 'pkcs11_uri:pkcs11:token=pleiad;object=p256', '-text', env=env)
    ok('pkcs11-provider generates a key in a vault', os.path.exists('.pleiad/keys/p256.key'), done.stderr)
    for kind in 'ed25519', 'rsa2048':
        pleiad('key', 'create', '--type', kind, '--name', kind)
    use('p256', 'pleiad', ('-digest', 'sha256'), env)
    use('ed25519', 'pleiad-ed25519', (), env)
    use('rsa2048', 'pleiad', ('-digest', 'sha256'), env)
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'joint', '--threshold', '2')
    use('joint', 'pleiad-ed25519', (), env)
    os.kill(json.loads(pleiad('dev', 'status', '--json'))['vaults'][0]['vault_pid'], signal.SIGKILL)
    print('# With one member of that threshold key stopped:')
    use('joint', 'pleiad-ed25519', (), env)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))
