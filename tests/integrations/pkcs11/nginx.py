"""nginx serves TLS with the replicated key `web` of tools.py. Under root, its workers are another user."""
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
from contextlib import contextmanager

from harness.e2e_scene import free_port
from tools import ENGINE, uri
from harness.agents import WAIT_S, Agent, must, ok, path, pleiad, read, skip, until, work, write

NGINX = shutil.which('nginx', path=os.environ['PATH'] + ':/usr/sbin')
AGENT_OPTIONS = ('--allow', 'nobody=web*')
OPENSSL_CONF = '''openssl_conf = init
[init]
engines = engines
[engines]
pkcs11 = pkcs11
[pkcs11]
init = 1
'''


def configure(port, text):
    temporary = ' '.join(f'{kind}_temp_path temp;' for kind in ('client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'))
    write('nginx.conf', f'''daemon off; worker_processes 2; pid nginx.pid; error_log nginx.log info; events {{}}
        http {{ access_log off; {temporary}
            server {{ listen 127.0.0.1:{port} ssl; ssl_protocols TLSv1.2 TLSv1.3; return 200 "{text}";
                ssl_certificate web.crt; ssl_certificate_key "engine:pkcs11:{uri("web")}"; }}
            server {{ listen 127.0.0.1:{port} ssl; server_name rsa.test;
                ssl_certificate rsa.crt; ssl_certificate_key "engine:pkcs11:{uri("web-rsa")}"; }} }}''')


def fetch(port, version=ssl.TLSVersion.TLSv1_3, host='localhost', root='ca.crt'):
    """The body, after a full handshake in which OpenSSL verified the signature; otherwise empty."""
    context = ssl.create_default_context(cafile=root)
    context.minimum_version = context.maximum_version = version
    try:
        with socket.create_connection(('127.0.0.1', port), WAIT_S) as plain, \
                context.wrap_socket(plain, server_hostname=host) as s:
            s.sendall(b'GET / HTTP/1.0\r\n\r\n')
            return s.makefile().read().partition('\n\n')[2]
    except OSError:
        return ''


def exercise(server, port, agent):
    def serves(name, text):
        bodies = [fetch(port, version) for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3) * 3]
        return ok(name, bodies == [text] * 6, bodies, read('nginx.log'), read(agent.log))

    if not serves('nginx serves TLS 1.2 and 1.3', 'first'):
        return
    bodies = [fetch(port, version, 'rsa.test', 'rsa.crt')
              for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)]
    ok('also with an RSA key, which TLS 1.3 uses with PSS', bodies == ['first'] * 2, bodies, read('nginx.log'))
    configure(port, 'second')
    server.send_signal(signal.SIGHUP)
    until(lambda: read('nginx.log').count('exited with code 0') == 2)
    serves('and after a reload', 'second')
    vaults = json.loads(pleiad('dev', 'status', '--json'))['vaults']
    agent.stop()
    ok('without the agent a handshake fails', fetch(port) == '')
    agent = Agent('run', *AGENT_OPTIONS)
    serves('and succeeds again once the agent is back', 'second')
    first = json.loads(read('.pleiad/keys/web.key'))['vaults'][0]['vault_id']
    os.kill(next(vault['vault_pid'] for vault in vaults if vault['vault_id'] == first), signal.SIGKILL)
    serves("no handshake fails after the loss of the key's first replica", 'second')
    ok('no worker crashed', 'exited on signal' not in read('nginx.log'), read('nginx.log'))


def certify(key, host, file):
    must('openssl', 'req', *ENGINE, '-keyform', 'engine', '-key', uri(key), '-x509', '-subj', '/CN=' + host,
         '-out', file)


@contextmanager
def running():
    """Yields the process and its port. It needs the keys `web` and `web-rsa`, and web.crt."""
    certify('web-rsa', 'rsa.test', 'rsa.crt')
    port = free_port()
    os.chmod(work, 0o711)
    configure(port, 'first')
    server = subprocess.Popen([NGINX, '-p', work, '-c', 'nginx.conf', '-e', write('nginx.log', '')],
                              env={**os.environ, 'OPENSSL_CONF': path(write('openssl.cnf', OPENSSL_CONF))})
    try:
        until(lambda: server.poll() is not None or fetch(port, host='rsa.test', root='rsa.crt'))
        yield server, port
    finally:
        server.terminate()  # it stops its workers
        server.wait()


def test(agent):
    if not NGINX:
        return skip('nginx serves TLS', 'nginx is not installed')
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'web-rsa')
    with running() as (server, port):
        exercise(server, port, agent)
