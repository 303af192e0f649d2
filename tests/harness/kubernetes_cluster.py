"""A real kube-apiserver with its etcd, and no nodes. Call isolate() first."""
import json

from harness.agents import must, read, run, start, until, write

API = 'https://127.0.0.1:6443'


class Cluster:
    def __init__(self):
        must('openssl', 'genrsa', '-out', 'accounts.key')
        write('tokens.csv', 'admin-token,admin,1,system:masters\n')
        with open('kubernetes.log', 'w') as log:
            self.processes = [
                start('etcd', '--data-dir', 'etcd', '--unsafe-no-fsync', stdout=log, stderr=log),
                start('kube-apiserver', '--etcd-servers', 'http://127.0.0.1:2379', '--cert-dir', 'certs',
                      '--token-auth-file', 'tokens.csv', '--bind-address', '127.0.0.1', '--advertise-address',
                      '127.0.0.1', '--endpoint-reconciler-type', 'none', '--service-account-issuer', API,
                      '--service-account-key-file', 'accounts.key', '--service-account-signing-key-file',
                      'accounts.key', stdout=log, stderr=log)]
        assert any(until(lambda: self.call('/api/v1/namespaces/default').get('kind') == 'Namespace')
                   for _ in range(3)), read('kubernetes.log')[-2000:]

    def call(self, route, body=None):
        return json.loads(run('curl', '-sk', '--retry', '1', '--retry-connrefused', '-H',
                              'Authorization: Bearer admin-token', API + route,
                              *(['--json', json.dumps(body)] if body else [])).stdout or '{}')

    def account_token(self, name):
        accounts = '/api/v1/namespaces/default/serviceaccounts'
        self.call(accounts, {'metadata': {'name': name}})
        return self.call(f'{accounts}/{name}/token', {'spec': {'expirationSeconds': 3600}})['status']['token']

    def stop(self):
        for process in self.processes:
            process.kill()
