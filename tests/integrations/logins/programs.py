#!/usr/bin/python3
"""Vault's real clients against two alternating agents, across an expiry, a restart and the removal of their roles.

The programs are optional (conda-forge: vault, kubernetes-server, etcd, opentofu, terraform-provider-vault). They look
for services on the internet, so they run only in a network namespace that has nothing but loopback.
"""
import glob
import http.client
import http.server
import itertools
import json
import os
import shutil
import threading

import hvac

from harness.reference import end, ok, path, play, read, said, skip, until, write
from harness.kubernetes_cluster import API, Cluster
from harness.workloads import DENIED, SECRET, Site
from harness.agents import isolate, run, start

ADDRESS = 'http://127.0.0.1:8200'


class Balancer(http.server.BaseHTTPRequestHandler):
    """Sends each request to the other agent than the last."""
    ports = None

    def forward(self):
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        connection = http.client.HTTPConnection('127.0.0.1', next(self.ports))
        try:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
        except OSError:
            return self.send_error(502)
        self.send_response_only(response.status)
        for header in response.getheaders():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(response.read())

    do_GET = do_PUT = do_POST = do_DELETE = forward

    def log_message(self, *_):
        pass


# Each client returns the secret's password, or else what it said.

def by_hvac(mount, fields):
    client = hvac.Client(ADDRESS)
    try:
        getattr(getattr(client.auth, mount), 'jwt_login' if mount == 'jwt' else 'login')(**fields)
        return client.secrets.kv.v2.read_secret_version('shop/db')['data']['data']['password']
    except hvac.exceptions.Forbidden as error:
        return str(error)


def by_command(mount, fields):
    done = run('vault', 'write', '-field=token', f'auth/{mount}/login', '-', input=json.dumps(fields))
    if done.returncode == 0:
        done = run('vault', 'kv', 'get', '-field=password', 'secret/shop/db', env={'VAULT_TOKEN': done.stdout})
    return done.stdout or done.stderr


def find_provider():
    prefix = os.path.dirname(os.path.dirname(shutil.which('tofu') or '/missing/bin/tofu'))
    return glob.glob(prefix + '/plugins/registry.terraform.io/hashicorp/vault/*/*')


def by_terraform(mount, fields):
    """With its defaults, so it works with a child token."""
    write('tofurc', 'provider_installation {\n dev_overrides {\n "hashicorp/vault" = "%s"\n }\n}' % find_provider()[0])
    write('main.tf.json', json.dumps({
        'provider': {'vault': {'address': ADDRESS,
                               'auth_login': {'path': f'auth/{mount}/login', 'parameters': fields}}},
        'data': {'vault_kv_secret_v2': {'db': {'mount': 'secret', 'name': 'shop/db'}}},
        'output': {'password': {'value': '${data.vault_kv_secret_v2.db.data.password}', 'sensitive': True}}}))
    done = run('tofu', 'apply', '-auto-approve', '-no-color', env={'TF_CLI_CONFIG_FILE': path('tofurc')})
    return said(done) if done.returncode else json.loads(read('terraform.tfstate'))['outputs']['password']['value']


def start_vault_agent(mount, config):
    """It keeps its token in MOUNT.token, and the password in MOUNT.out."""
    write(mount + '.json', json.dumps({
        'vault': {'address': ADDRESS}, 'template_config': {'static_secret_render_interval': '3s'},
        'auto_auth': {'method': [{'type': mount, 'config': config, 'max_backoff': '3s'}],
                      'sinks': [{'sink': {'type': 'file', 'config': {'path': write(mount + '.token', '')}}}]},
        'template': [{'destination': write(mount + '.out', ''),
                      'contents': '{{ with secret "%s" }}{{ .Data.data.password }}{{ end }}' % SECRET}]}))
    with open(mount + '.log', 'w') as log:
        start('vault', 'agent', '-config', mount + '.json', stdout=log, stderr=log)


def prepare(site):
    """Returns the fields of each mount's login, and Vault Agent's settings for it."""
    jwt = site.issuer.jwt()
    methods = {
        'approle': ({'role_id': 'nightly-id', 'secret_id': site.secret_id},
                    {'role_id_file_path': write('role-id', 'nightly-id\n'), 'secret_id_file_path': 'host-1',
                     'remove_secret_id_file_after_reading': False}),
        'jwt': ({'role': 'deploy', 'jwt': jwt},
                {'role': 'deploy', 'path': write('job', jwt), 'remove_jwt_after_reading': False})}
    for mount in site.mounts.values():
        for role in mount['roles'].values():
            role['ttl'] = '25s'
    if not shutil.which('kube-apiserver'):
        skip('the Kubernetes login', 'there is no kube-apiserver on PATH')
        site.start()
        return methods
    cluster = Cluster()
    pod, other = cluster.account_token('shop'), cluster.account_token('other')
    site.mounts['kubernetes'].update(issuer=API, keys=cluster.call('/openid/v1/jwks'))
    site.mounts['kubernetes']['roles']['shop'].update(audience=API, service_accounts=['default/shop'])
    cluster.stop()
    site.start()
    ok("another of the cluster's accounts is refused",
       site.log_in('kubernetes', role='shop', jwt=other) == DENIED and 'default/other' in site.reason())
    return {**methods, 'kubernetes': ({'role': 'shop', 'jwt': pod}, {'role': 'shop', 'token_path': write('pod', pod)})}


def test():
    if not isolate():
        return skip("Vault's clients", 'no network of its own can be made here')
    site = Site()
    methods = prepare(site)
    Balancer.ports, os.environ['VAULT_ADDR'] = itertools.cycle(site.ports), ADDRESS
    threading.Thread(target=http.server.ThreadingHTTPServer(('127.0.0.1', 8200), Balancer).serve_forever,
                     daemon=True).start()
    with_vault = list(methods) if shutil.which('vault') else []
    clients = (('hvac', by_hvac, methods), ('vault', by_command, with_vault),
               ("Terraform's provider", by_terraform, ['approle'] if find_provider() else []))
    for mount in with_vault:
        start_vault_agent(mount, methods[mount][1])

    def expect(when, wanted, file='.out'):
        for name, client, mounts in clients:
            if not mounts:
                skip(f'{when}, {name}', 'there is no vault on PATH' if name == 'vault' else
                     "Terraform's provider for Vault is not installed")
            for mount in mounts:
                got = client(mount, methods[mount][0])
                ok(f'{when}, {name} gets "{wanted}" by {mount}',
                   got == wanted if file == '.out' else wanted in got, got)
        for mount in with_vault:
            ok(f'{when}, Vault Agent gets "{wanted}" by {mount}', until(lambda: wanted in read(mount + file)),
               read(mount + '.log'))
    expect('at first', 'first')
    tokens = [site.token('jwt', **methods['jwt'][0]), *(read(mount + '.token') for mount in with_vault)]
    site.restart()
    ok('the tokens expire', until(lambda: all(site.statuses(token) == [403, 403] for token in tokens)))
    site.store('second')
    expect('after a restart and an expiry', 'second')
    for mount in site.mounts:
        site.mounts[mount]['roles'] = {}
        write(mount + '.log', '')
    site.approve()
    site.store('third')
    expect('without its role', 'permission denied', '.log')
    for mount in with_vault:
        ok(f'and has not rendered the newest secret by {mount}', read(mount + '.out') == 'second')


play(test, end)
