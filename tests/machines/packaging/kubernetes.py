#!/usr/bin/python3
"""The agent's image and chart, against the reference deployment. usage: kubernetes.py IMAGE.tar

Helm installs the chart into a real kube-apiserver. That cluster has no nodes, so Pod stands in for the kubelet: it runs
the containers that the API server has stored, from the unpacked image, with their user, mounts and probes.
"""
import base64
import http.client
import json
import os
import shutil
import signal
import ssl
import sys

IMAGE = os.path.abspath(sys.argv[1])
from harness.reference import end, ok, path, play, policy, read, said, until, write  # noqa: E402
from harness.kubernetes_cluster import API, Cluster  # noqa: E402
from harness.workloads import SECRET, Site  # noqa: E402
from harness.agents import isolate, must, run, start  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
CHART = os.path.join(HERE, '..', '..', '..', 'packaging', 'kubernetes', 'pleiad-agent')
HELM = ('helm', '--kube-apiserver', API, '--kube-token', 'admin-token', '--kube-insecure-skip-tls-verify',
        '--namespace', 'pleiad')
CORE = '/api/v1/namespaces/pleiad/'
ENTER = '''root=$1; shift
    mount --bind "$root" "$root"; mount -o remount,bind,ro "$root"
    mount -t proc proc "$root/proc"; mount --rbind /dev "$root/dev"
    mount -t tmpfs none "$root/etc"; cp -a "$root/../etc/." "$root/etc"; mount -t tmpfs none "$root/run"
    mount -t tmpfs none "$root/var/lib"
    while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --bind -o "$3" "$1" "$root$2"; shift 3; done; shift
    for place in etc run var/lib; do mount -o remount,ro "$root/$place"; done
    ulimit -l 8192; exec chroot "$root" "$@"'''


class Pod:
    """The pods share the test's network, so each listens on a loopback address of its own instead of on all."""

    def __init__(self, number, spec, secrets):
        self.name, self.address, self.spec = f'vault-{number}', f'127.0.1.{number + 1}', spec
        self.agent, self.log = spec['containers'][0], self.name + '.log'
        for volume in spec['volumes']:
            folder = path(self.name, volume['name'])
            os.makedirs(folder)
            secret = volume.get('secret', {})
            for name, data in secrets.get(secret.get('secretName'), {}).items():
                os.makedirs(folder + '/..data', exist_ok=True)
                write(f'{folder}/..data/{name}', base64.b64decode(data), secret['defaultMode'])
                os.symlink('..data/' + name, f'{folder}/{name}')

    def begin(self):
        """Some storage drivers apply fsGroup at every start, whatever the pod asks for."""
        for volume in self.spec['volumes']:
            if 'emptyDir' in volume:
                shutil.rmtree(path(self.name, volume['name']))
                os.mkdir(path(self.name, volume['name']))
            must('chgrp', '-hR', str(self.spec['securityContext']['fsGroup']), path(self.name, volume['name']))
            must('chmod', '-R', 'g+rX' if 'secret' in volume else 'g+rwX', path(self.name, volume['name']))
        self.launch(self.spec['initContainers'][0])

    def launch(self, container):
        config, context = json.loads(read('config.json'))['config'], self.spec['securityContext']
        mounts = []
        for mount in container['volumeMounts']:
            mounts += path(self.name, mount['name']), mount['mountPath'], 'ro' if mount.get('readOnly') else 'rw'
        args = [arg.replace('[::]', self.address).replace('0.0.0.0', self.address) for arg in container.get('args', [])]
        with open(self.log, 'w') as log:
            self.process = start(
                'unshare', '--mount', '--pid', '--fork', '--kill-child', 'sh', '-ec', ENTER, 'sh',
                path('bundle/rootfs'), *mounts, '--', 'setpriv', f'--reuid={context["runAsUser"]}',
                f'--regid={context["runAsGroup"]}', '--clear-groups', '--no-new-privs', '--bounding-set=-all',
                '--pdeathsig=keep',  # or the change of user would undo --kill-child
                'env', '-i', *config['Env'], *container.get('command', config['Entrypoint']), *args,
                stdout=log, stderr=log)

    def pid(self):
        return int(read(f'/proc/{self.process.pid}/task/{self.process.pid}/children'))

    def ends_well(self):
        return until(lambda: self.process.poll() is not None) and self.process.returncode == 0

    def ask(self, route, token='', body=None):
        connection = http.client.HTTPSConnection(self.address, self.agent['ports'][0]['containerPort'],
                                                 context=ssl.create_default_context(cafile='tls.crt'))
        try:
            connection.request('GET' if body is None else 'POST', route, body and json.dumps(body),
                               {'X-Vault-Token': token})
            response = connection.getresponse()
        except OSError as error:
            return 0, str(error)
        return response.status, json.loads(response.read())

    def passes(self, probe):
        get = self.agent[probe + 'Probe']['httpGet']
        assert (get['scheme'], get['port']) == ('HTTPS', self.agent['ports'][0]['name'])
        return self.ask(get['path'])[0] == 200

    def serve(self):
        ok(f'{self.name} has joined', self.ends_well(), read(self.log))
        self.launch(self.agent)
        ok('its agent passes the probes',
           until(lambda: all(self.passes(probe) for probe in ('startup', 'liveness', 'readiness'))), read(self.log))


def unpack():
    os.mkdir('layout')
    must('tar', '-xf', IMAGE, '-C', 'layout')
    must('umoci', 'unpack', '--image', 'layout:' + must('umoci', 'list', '--layout', 'layout').strip(), 'bundle')
    must('cp', '-a', 'bundle/rootfs/etc', 'bundle')

    def blob(reference):
        return read('layout/blobs/' + reference['digest'].replace(':', '/'))
    write('config.json', blob(json.loads(blob(json.loads(read('layout/index.json'))['manifests'][0]))['config']))
    ok('the image has no setuid program', not must('find', 'bundle/rootfs', '-type', 'f', '-perm', '/6000'))


def install(cluster, site):
    """Returns the pod's specification and the data of the Secrets, as the API server has stored them."""
    cluster.call('/api/v1/namespaces', {'metadata': {'name': 'pleiad', 'labels': {
        'pod-security.kubernetes.io/enforce': 'restricted'}}})
    cluster.call(CORE + 'serviceaccounts', {'metadata': {'name': 'default'}})
    must('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes',
         '-subj', '/CN=vault', '-addext', 'subjectAltName=IP:127.0.1.1,IP:127.0.1.2',
         '-keyout', 'tls.key', '-out', 'tls.crt')
    secrets = {name: cluster.call(CORE + 'secrets', {'metadata': {'name': name}, 'stringData': files})['data']
               for name, files in (('pleiad-tls', {name: read(name) for name in ('tls.crt', 'tls.key')}),
                                   ('pleiad-team', {'invitation.json': site.does('ann', 'team', 'invite'),
                                                    'transit.json': read(policy('transit')),
                                                    'kv.json': read(policy('kv'))}))}
    for options, message in ((), 'set image'), (('--set', 'image=agent,replica=3'), 'replica'):
        done = run(*HELM, 'install', 'vault', CHART, *options)
        ok(f'the chart refuses values with "{message}"', done.returncode and message in done.stderr, said(done))
    done = run(*HELM, 'install', 'vault', CHART, '--set', 'image=pleiad-agent:test')
    ok('the API server accepts the chart', done.returncode == 0 and 'vault-1=vault-1.pub' in done.stdout, said(done))
    wanted = cluster.call('/apis/apps/v1/namespaces/pleiad/statefulsets/vault')['spec']
    pod = wanted['template']
    selector = cluster.call(CORE + 'services/vault')['spec']['selector']
    ok('the Service selects two replicas', wanted['replicas'] == 2 and selector == pod['metadata']['labels'], wanted)
    pod['metadata']['name'] = 'vault-0'
    pod['spec']['volumes'] += [{'name': claim['metadata']['name'], 'persistentVolumeClaim': {'claimName': 'own'}}
                               for claim in wanted['volumeClaimTemplates']]
    stored = cluster.call(CORE + 'pods', pod)
    ok('their pod meets the restricted security standard', stored['kind'] == 'Pod', stored)
    pod['metadata']['name'], pod['spec']['securityContext']['runAsUser'] = 'as-root', 0
    ok('which would refuse root', 'PodSecurity' in cluster.call(CORE + 'pods', pod).get('message', ''))
    return stored['spec'], secrets


def test():
    unpack()
    assert isolate()
    site, cluster = Site(), Cluster()
    account = cluster.account_token('shop')
    site.mounts['kubernetes'].update(issuer=API, keys=cluster.call('/openid/v1/jwks'))
    site.mounts['kubernetes']['roles']['shop'].update(audience=API, service_accounts=['default/shop'])
    site.document['policies']['shop'] = [{'paths': ['secret/shop/*'], 'operations': ['read', 'write']},
                                         {'keys': ['orders'], 'operations': ['create', 'encrypt', 'decrypt']}]
    site.approve()
    spec, secrets = install(cluster, site)
    cluster.stop()
    user = '{runAsUser}:{runAsGroup}'.format(**spec['securityContext'])
    ok("the pod runs as the image's user", json.loads(read('config.json'))['config']['User'] == user)

    first, second = pods = [Pod(number, spec, secrets) for number in range(2)]
    for pod in pods:
        pod.begin()
        ok(f'{pod.name} waits for the team, and logs its key', until(lambda: 'ecdsa-sha2-nistp256' in read(pod.log))
           and pod.process.poll() is None, read(pod.log))
    site.does('ann', 'team', 'agents', '--group=agents',
              *(f'{pod.name}={pod.name}/folder/folder/identity.pem.pub' for pod in pods), *site.quorum())
    for pod in pods:
        pod.serve()
    ok('the agent is not root', f'Uid:\t{user.split(":")[0]}\t' in read(f'/proc/{first.pid()}/status'))

    token = first.ask('/v1/auth/kubernetes/login', body={'role': 'shop', 'jwt': account})[1]['auth']['client_token']
    answer = second.ask('/v1/' + SECRET, token, {'data': {'password': 'first'}})
    ok("one replica accepts the other's token", answer[0] == 200, answer)
    ciphertext = first.ask('/v1/transit/encrypt/orders', token, {'plaintext': 'aGk='})[1]['data']['ciphertext']
    answer = second.ask('/v1/transit/decrypt/orders', token, {'ciphertext': ciphertext})
    ok('and uses the key that it created', answer[1].get('data') == {'plaintext': 'aGk='}, answer)

    site.does('ann', 'dev', 'down')
    ok('without vaults, a pod is alive but not ready',
       until(lambda: not second.passes('readiness')) and second.passes('liveness'))
    os.kill(first.pid(), signal.SIGTERM)
    ok('SIGTERM ends the agent', first.ends_well(), read(first.log))
    first.begin()
    ok('a restarted pod needs no vault to get past its first container', first.ends_well(), read(first.log))
    site.does('ann', 'dev', 'up')
    first.serve()
    answer = first.ask('/v1/' + SECRET, token)
    ok('it is the same member, so its token still reads the secret',
       answer[0] == 200 and answer[1]['data']['data'] == {'password': 'first'}, answer)


play(test, end)
