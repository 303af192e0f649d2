"""The rows: what is run for each target, ours, the floor program and the peer in turn, round after round."""
import json
import os
import random
import re
import shutil
import statistics
import subprocess
import time

import agents
import builds
import console
import counts
import custody
import day
import deployment
import distance
import generations
import gramine
import holds
import growth
import items
import kv
import maintenance
import owners
import languages
import logins
import locksmith as quorum
import registry
import trips
import typed
from report import Row
from world import Silent, memory_kib, tell

SERVER_CPU, LOAD_CPU = 0, 1
COLD_RUNS, PEER_RUNS = 15, 3
DEADLINE_MS = 5000
PEER_PATIENCE_S = 20
FULL_S = 300  # for a vault with a million shares to start, or to end
MEASURING, ALONE = ' is only started and measured', ' is only started'


class Bench:
    def __init__(self, world, quick, profiled):
        self.w, self.quick, self.profiled = world, quick, profiled
        self.rounds = 1 if quick else 5
        self.ms = 300 if quick else 1500
        self.keys = 500 if quick else 100000
        self.cores = os.cpu_count()
        self.kept, self.counts, self.home, self.watched = None, {}, 'home', None

    def cpu(self, which):
        return which if self.cores > 1 else None

    def turns(self, row, workload, unit, contenders):
        """Every contender once a round; each gives one number."""
        for name, got in self.samples(f'{row.key} {workload}', contenders).items():
            row.put(workload, name, unit, got)

    def samples(self, what, contenders):
        got = {name: [] for name in contenders}
        for i in range(self.rounds):
            for name, run in contenders.items():
                tell(f'  {what}: {name}, round {i + 1} of {self.rounds}')
                got[name].append(run())
        return got

    # ---- the vault that load goes to ----

    def policy(self, profile):
        owner = self.w.run(['bench_load', 'key', self.w.path('owner.pem')]).strip()
        return {'pleiad_policy': 1, 'salt': 'A' * 22,
                'principals': {'owner': {'me': {'kind': 'key', 'spki_sha256': owner}},
                               'apps': {'load': {'kind': 'tee', 'profiles': ['load-v1']}}},
                'profiles': {'load-v1': profile},
                'operations': [{'id': 'boot', 'allow': ['export'], 'to': ['apps/load', 'owner/me']}]}

    def serving(self):
        """A vault on one worker with some shares, the machines of vault and callers, floor programs."""
        if self.kept:
            return self.kept
        w = self.w
        w.authority()
        w.machine('machine')
        w.machine('callers')
        w.run(['bench_load', 'config', w.path('authority/root.pem'), w.path('owner.pem'),
               w.path('config.json')])
        vault, port, _ = w.vault('machine', 'vault', '--config', w.path('config.json'), '--workers', '1',
                                 cpu=self.cpu(SERVER_CPU))
        profile = json.loads(w.run(['pleiad', 'sim', 'measure', '--as', 'load', '--',
                                    os.path.join(w.build, 'bench/bench_load')]))
        with open(w.path('policy.json'), 'w') as f:
            json.dump(self.policy(profile), f, separators=(',', ':'))
        self.kept = vault, f'127.0.0.1:{port}'
        self.make(self.kept[1], 1000 if not self.quick else 100, 'handles')
        return self.kept

    def cosigned(self):
        """One of four vaults that cosign each other's logs, as `pleiad dev` starts them: (process id, address)."""
        if not self.watched:
            self.serving()
            self.home = 'four'
            self.up(4, *([] if os.path.exists(self.w.path('four/vaults')) else ['--witnesses']))
            deployment.require(self.w, self.w.path('four'), deployment.WITNESSED)
            with open(self.w.path('four/run/vault-1.pid')) as f:
                self.watched = int(f.read().split()[0]), self.endpoints()[0]
            self.make(self.watched[1], 100, 'four.handles')
        return self.watched

    def cosigned_end(self):
        self.w.run(['pleiad', 'dev', 'down', '--dir', self.w.path('four')])
        self.watched = None

    def make(self, address, n, handles):
        self.w.run(['bench_load', 'make', self.w.path('owner.pem'), address, self.w.path('policy.json'), str(n),
                    self.w.path(handles)], cpu=self.cpu(LOAD_CPU), timeout=900 + n // 100)

    def load(self, who, mode, address, pid, conns, pinned=True, handles='handles'):
        """What bench_load says after a while of this load; handles: for `birth`, the policy."""
        args = ['bench_load', mode, who, address, *([self.w.path(handles)] if mode != 'shake' else []), str(conns),
                str(self.ms), str(pid)]
        attested = who == 'new' or who.startswith('known:')
        before = self.w.attested('callers', 'load') if attested else []
        return json.loads(self.w.run(before + args, cpu=self.cpu(LOAD_CPU) if pinned else None))

    @staticmethod
    def per_cpu(got):
        return got['requests'] / got['cpu_seconds']

    # ---- cold start ----

    def timed(self, args, runs=COLD_RUNS, fails=False):
        """Median milliseconds of a whole process."""
        return statistics.median(self.w.timed(args, fails) for _ in range(1 if self.quick else runs))

    def up(self, vaults, *options):
        """Starts vaults by `pleiad dev`, all of one authority."""
        if not os.path.exists(self.w.path(self.home)):
            os.mkdir(self.w.path(self.home), 0o700)
            self.w.authority()
            shutil.copytree(self.w.path('authority'), self.w.path(self.home, 'authority'))
        self.w.homes.add(self.w.path(self.home))
        self.w.run(['pleiad', 'dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults',
                    str(vaults), *options,
                    '--dir', self.w.path(self.home)])

    def constellation(self):
        """Three vaults' folders, an owner, a grant and a split key, made by the `pleiad` command; all stopped."""
        w, at = self.w, lambda name: self.w.path(self.home, name)
        if os.path.exists(at('split')):
            return
        home = ['--dir', w.path(self.home)]
        try:
            self.up(3)
            with open(at('anchor.json'), 'w') as f:
                f.write(w.run(['pleiad', 'identity', 'anchor', *home]))
            with open(at('cold.profile'), 'w') as f:
                f.write(w.run(['pleiad', 'sim', 'measure', '--as', 'cold', '--measured', at('anchor.json'), '--',
                               os.path.join(w.build, 'tools/pleiad')]))
            source = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'examples/disk.json')
            w.run(['pleiad', 'grant', 'issue', '--policy', source, '--set',
                   f'profiles.billing-v1=@{at("cold.profile")}', '--out', at('grant.json'), *home])
            w.run([*self.cold_app(), 'pleiad', 'key', 'split', '--name', 'cold', '--generate', '32', '-k', '2', '-n',
                   '3', '--grant', at('grant.json'), '--anchor', at('anchor.json'), '--descriptor', at('cold.key'), *home])
        finally:
            w.run(['pleiad', 'dev', 'down', *home])
        open(at('split'), 'w').close()

    def cold_app(self):
        return ['pleiad', 'sim', 'run', '--as', 'cold', '--measured', self.w.path(self.home, 'anchor.json'),
                '--socket', self.w.path(self.home, 'machine-0/simd.sock'), '--']

    def recover(self):
        return [*self.cold_app(), 'pleiad', 'key', 'recover', '--anchor', self.w.path(self.home, 'anchor.json'),
                '--descriptor', self.w.path(self.home, 'cold.key'), '--dir', self.w.path(self.home)]

    def endpoints(self):
        return [line.split('@')[1].strip() for line in open(self.w.path(self.home, 'vaults')) if '@' in line]

    def cold_world(self):
        """Machines and vaults of the constellation."""
        home = self.home = 'home'
        self.constellation()
        procs = [self.w.machine(f'{home}/machine-{i}') for i in range(4)]
        procs += [self.w.vault(f'{home}/machine-{i}', f'{home}/vault-{i}', '--workers', '1', listen=endpoint)[0]
                  for i, endpoint in enumerate(self.endpoints(), 1)]
        deployment.require(self.w, self.w.path(home), deployment.Setup(vaults=3))
        return procs

    def cold_end(self, procs):
        for p in reversed(procs):
            self.w.stop(p)

    def silence(self, procs, how_many):
        """The last vaults go; who comes to their place accepts and says nothing."""
        silent = []
        for i in range(how_many):
            self.w.stop(procs[-1 - i])
            silent.append(Silent(int(self.endpoints()[-1 - i].split(':')[1])))
        return silent

    # ---- clevis and tang ----

    def tang(self):
        """Three tang servers, and a key of theirs under 2 of 3; None where they are not installed."""
        w, servers, pins = self.w, [], []
        if self.quick or subprocess.run(['which', 'clevis', 'socat'], capture_output=True).returncode:
            return None
        for i in range(3):
            folder, port = w.path(f'tang-{i}'), 18080 + i + 3 * (os.getpid() % 1000)
            if not os.path.exists(folder):
                os.mkdir(folder)
                w.run(['/usr/libexec/tangd-keygen', folder])
            servers.append((w.start(['socat', f'TCP-LISTEN:{port},bind=127.0.0.1,fork,reuseaddr,backlog=64',
                                     f'EXEC:/usr/libexec/tangd {folder}'], stderr=subprocess.DEVNULL), port))
            pins.append({'url': f'http://127.0.0.1:{port}'})
            wait_port(port)
        text = w.run(['clevis', 'encrypt', 'sss', json.dumps({'t': 2, 'pins': {'tang': pins}}), '-y'], input='k' * 32)
        with open(w.path('tang.jwe'), 'w') as f:
            f.write(text)
        return servers

    def silent_tang(self, servers, how_many):
        """The same of the last of these, if there are any."""
        for server, _ in (servers or [])[-how_many:]:
            self.w.stop(server)
        return [Silent(port) for _, port in (servers or [])[-how_many:]]

    def silence_end(self, silent, servers):
        for s in silent:
            s.close()
        for server, _ in servers or []:
            self.w.stop(server)

    def clevis(self):
        return self.timed(['sh', '-c', f'clevis decrypt < {self.w.path("tang.jwe")}'], PEER_RUNS)


def wait_port(port):
    import socket
    end = time.monotonic() + 10
    while time.monotonic() < end:
        try:
            socket.create_connection(('127.0.0.1', port)).close()
            return
        except OSError:
            time.sleep(0.02)
    raise RuntimeError(f'nobody listens on port {port}')


# ---- one function a row ----

def after_sim(args):
    """The program itself, that `pleiad sim run` would start."""
    return args[args.index('--') + 1:]


def p1(b):
    row = Row('cold-start', 'A new process recovers a secret from 2 of 4 vaults, on the reference deployment', [
        'pleiad sim run --as billing --measured anchor.json -- pleiad key recover --anchor anchor.json --descriptor cold.key',
        'pleiad sim run --as floor -- bench_floor_cold get COLLATERAL ROOT HOST:PORT...',
        'clevis decrypt < tang.jwe'])
    w, tang = b.w, b.tang()
    with deployment.reference(w) as home:
        def app(command, descriptor, *options):
            anchor = f'{home}/anchor.json'
            return ['pleiad', 'sim', 'run', '--as', 'billing', '--measured', anchor, '--socket',
                    f'{home}/machine-0/simd.sock', '--', 'pleiad', 'key', command, '--anchor', anchor, '--descriptor',
                    f'{home}/{descriptor}', '--dir', f'{home}/app', *options]
        w.run(app('split', 'cold.key', '--name', 'cold', '--generate', '32', '-k', '2', '-n', '4', '--grant',
                  f'{home}/policies/disk.json'))
        trust = [f'{home}/authority/collateral', f'{home}/authority/root.pem']
        floors = [w.floor('bench_floor_cold', 'serve', *trust, before=w.attested(f'{home}/machine-{i}', 'floor'))
                  for i in (1, 2, 3)]
        floor = [*w.attested(f'{home}/machine-0', 'floor'), 'bench_floor_cold']
        got = b.samples(row.key, {
            'pleiad': lambda: b.timed(app('recover', 'cold.key')),
            'floor': lambda: b.timed([*floor, 'get', *trust, *(f'127.0.0.1:{port}' for _, port in floors)]),
            'pleiad' + MEASURING: lambda: b.timed(app('recover', 'none.key'), fails=True),
            'floor' + MEASURING: lambda: b.timed([*floor, 'measured']),
            'pleiad' + ALONE: lambda: b.timed(after_sim(app('recover', 'none.key')), fails=True),
            'floor' + ALONE: lambda: b.timed(after_sim([*floor, 'measured']), fails=True),
            **({'clevis, 3 tang': b.clevis} if tang else {})})
        for process, _ in floors:
            w.floor_end(process)
    for who in [name for name in got if ALONE not in name]:
        none = [0] * len(got[who])
        row.put('recover', who, 'ms', got[who])
        row.put('the same without simulated hardware', who, 'ms', [
            ms - sim + real for ms, sim, real in zip(got[who], got.get(who + MEASURING, none), got.get(who + ALONE, none))])
    for server, _ in tang or []:
        b.w.stop(server)
    return row


def p2(b):
    """A silent server accepts connections and sends nothing. clevis is stopped after 20 seconds."""
    row = Row('one-silent-vault', 'Recovery while one of three vaults is silent', [
        'pleiad sim run --as cold --measured anchor.json -- pleiad key recover --anchor anchor.json --descriptor cold.key',
        'clevis decrypt < tang.jwe'])
    procs = b.cold_world()
    tang = b.tang()
    contenders = {'pleiad': lambda: b.timed(b.recover())}
    if tang:
        contenders['clevis, 3 tang'] = lambda: patience(b)
    b.turns(row, 'all three answer', 'ms', contenders)
    silent = b.silence(procs, 1) + b.silent_tang(tang, 1)
    b.turns(row, 'one is silent', 'ms', contenders)
    b.silence_end(silent, tang)
    b.cold_end(procs)
    return row


def patience(b):
    """Milliseconds until clevis ends, or until nobody waits any longer."""
    begin = time.monotonic()
    p = b.w.start(['sh', '-c', f'clevis decrypt < {b.w.path("tang.jwe")}'], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        p.communicate(timeout=PEER_PATIENCE_S)
    except subprocess.TimeoutExpired:
        os.killpg(p.pid, 9)  # a session of its own: the command and what it started
        p.communicate()
    b.w.stop(p)
    return (time.monotonic() - begin) * 1000


def p3(b):
    """Pleiad names both vaults in an error at its deadline of 5 seconds. clevis is stopped after 20 seconds."""
    row = Row('two-silent-vaults', 'Time to an error while two of three vaults are silent', [
        'pleiad sim run --as cold --measured anchor.json -- pleiad key recover --anchor anchor.json --descriptor cold.key',
        'clevis decrypt < tang.jwe'])
    procs = b.cold_world()
    tang = b.tang()
    silent = b.silence(procs, 2) + b.silent_tang(tang, 2)

    def ours():
        begin = time.monotonic()
        r = subprocess.run(b.recover(), env=b.w.env, cwd=b.w.dir, capture_output=True, text=True, timeout=60)
        ms = (time.monotonic() - begin) * 1000
        if r.returncode != 3 or r.stderr.count('NET_DEADLINE') + r.stderr.count('time') < 2:
            raise RuntimeError('no named error: ' + r.stderr)
        return ms
    rounds, b.rounds = b.rounds, min(b.rounds, 3)
    b.turns(row, 'two are silent', 'ms', {'pleiad': ours, **({'clevis, 3 tang': lambda: patience(b)} if tang else {})})
    b.rounds = rounds
    b.silence_end(silent, tang)
    b.cold_end(procs)
    return row


def p5(b):
    """Four clients connect. A new certificate needs five signature verifications, against one in a bare handshake."""
    vault, address = b.serving()
    known = 'known:' + b.w.path('owner.pem')
    row = Row('share-handshakes', 'Share release with a new TLS handshake each time', [
        'bench_load fresh known:owner.pem|new ADDRESS handles 4 MS PID',
        'bench_load shake owner.pem ADDRESS 4 MS PID'])
    f, port = b.w.floor('bench_floor', 'shake', b.w.dir, '1', cpu=b.cpu(SERVER_CPU))
    got = b.samples(row.key, {
        'known': lambda: b.per_cpu(b.load(known, 'fresh', address, vault.pid, 4)),
        'new': lambda: b.per_cpu(b.load('new', 'fresh', address, vault.pid, 4)),
        'bare': lambda: b.per_cpu(b.load(b.w.path('owner.pem'), 'shake', f'127.0.0.1:{port}', f.pid, 4))})
    for kind, workload in (('known', 'known certificate'), ('new', 'new certificate, session, logged')):
        row.put(workload, 'pleiad', '1/cpu-s', got[kind])
        row.put(workload, 'floor: bare handshake', '1/cpu-s', got['bare'])
    b.w.floor_end(f)
    return row


def p6(b):
    """Each connection has one request in flight, and the requests share durable writes."""
    vault, address = b.serving()
    row = Row('share-release', 'Share release on 64 connections', [
        'bench_load keep new ADDRESS handles 64 MS PID'])
    f, port = b.w.floor('bench_floor', 'h2', b.w.dir, '1', cpu=b.cpu(SERVER_CPU))
    b.turns(row, 'releases per cpu-second', '1/cpu-s', {
        'pleiad': lambda: b.per_cpu(b.load('new', 'keep', address, vault.pid, 64)),
        'floor': lambda: b.per_cpu(b.load(b.w.path('owner.pem'), 'keep', f'127.0.0.1:{port}', f.pid, 64))})
    b.w.floor_end(f)
    return row


def p10(b):
    """A lone request pays for a whole durable write, and with witnesses also waits for two other vaults. The four
    vaults that cosign are not pinned to a core."""
    vault, address = b.serving()
    row = Row('share-latency', 'One client, one share release at a time', [
        'bench_load keep new ADDRESS handles 1 MS PID', 'bench_floor ping ADDRESS MS'])
    f, port = b.w.floor('bench_floor', 'h2', b.w.dir, '1', cpu=b.cpu(SERVER_CPU))
    e, ping = b.w.floor('bench_floor', 'echo', b.w.dir, '1', cpu=b.cpu(SERVER_CPU))
    pid, seen = b.cosigned()
    b.turns(row, 'p50 of a release', 'us', {
        'pleiad': lambda: b.load('new', 'keep', address, vault.pid, 1)['p50_us'],
        'pleiad, three other vaults cosign its log': lambda: b.load(
            'new', 'keep', seen, pid, 1, handles='four.handles')['p50_us'],
        'floor: HTTP/2, durable frame': lambda: b.load(
            b.w.path('owner.pem'), 'keep', f'127.0.0.1:{port}', f.pid, 1)['p50_us'],
        'floor: TLS ping-pong, durable write': lambda: json.loads(b.w.run(
            ['bench_floor', 'ping', f'127.0.0.1:{ping}', str(b.ms)], cpu=b.cpu(LOAD_CPU)))['p50_us']})
    b.cosigned_end()
    b.w.floor_end(f)
    b.w.floor_end(e)
    return row


def p11(b):
    """Pleiad uses no tables indexed by secrets, which libgfshare does."""
    row = Row('shamir', "Shamir's secret sharing", ['bench_shamir'])
    if not b.quick:
        tell('  bench_shamir')
        row.put_lines(b.w.run(['bench_shamir'], cpu=b.cpu(SERVER_CPU)))
    return row


def p12(b):
    row = Row('evidence', 'Verifying evidence', [
        'pleiad sim run --as load -- bench_quote COLLATERAL ROOT', 'bench_verifiers VECTORS'])
    b.w.authority()
    if not os.path.exists(b.w.path('callers')):
        b.w.machine('callers')
    row.put_lines(b.w.run([*b.w.attested('callers', 'quote'), 'bench_quote', b.w.path('authority/collateral'),
                           b.w.path('authority/root.pem')], cpu=b.cpu(SERVER_CPU)))
    vectors = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', 'shared', 'vectors')
    if os.path.isdir(vectors):
        row.put_lines(b.w.run(['bench_verifiers', vectors], cpu=b.cpu(SERVER_CPU)))
    return row


def p13(b):
    row = Row('policy', 'Evaluating a policy', [
        'bench_policy policy'])
    row.put_lines(b.w.run(['bench_policy', 'policy'], cpu=b.cpu(SERVER_CPU)))
    return row


def p14(b):
    row = Row('passkey', "Verifying a passkey's assertion", [
        'bench_policy passkey'])
    row.put_lines(b.w.run(['bench_policy', 'passkey'], cpu=b.cpu(SERVER_CPU)))
    return row


def big_vault(b):
    """A vault of its own with many shares, made once; (options to start it again, how long making took)."""
    b.serving()
    options = ['--config', b.w.path('config.json'), '--workers', '1']
    if not os.path.exists(b.w.path('many')):
        fill(b, 'big', b.keys, 'many', *options)
    return options


def fill(b, folder, n, handles, *options):
    """A new vault with so many shares; it is stopped then."""
    vault, port, _ = b.w.vault('machine', folder, *options)
    b.counts['fresh'] = memory_kib(vault.pid)
    begin = time.monotonic()
    b.make(f'127.0.0.1:{port}', n, handles)
    tell(f'  made {n:,} shares in {time.monotonic() - begin:.0f} s')
    b.w.stop(vault, patience=FULL_S)


def folder_mib(path):
    return sum(e.stat().st_blocks * 512 for e in os.scandir(path) if e.is_file()) / (1 << 20)


def shuffled(path):
    """Handles in an order that is not the one in which they were made."""
    with open(path) as f:
        lines = f.readlines()
    random.Random(1).shuffle(lines)
    with open(path, 'w') as f:
        f.writelines(lines)


def scale(b):
    """The shares have common policies."""
    sizes = [b.keys * 10, b.keys]
    row = Row('scale', 'A vault with a million shares', [
        'pleiad-vaultd-sim --workers 1', 'bench_load keep new ADDRESS handles 16|1 MS PID'])
    b.serving()
    options = ['--config', b.w.path('config.json'), '--workers', '1']
    for n in sizes:
        fill(b, f'scale-{n}', n, f'handles-{n}', *options)
        shuffled(b.w.path(f'handles-{n}'))

    def all_of(n):
        vault, port, seconds = b.w.vault('machine', f'scale-{n}', *options, cpu=b.cpu(SERVER_CPU), wait=FULL_S)
        at_start = memory_kib(vault.pid)
        got = b.load('new', 'keep', f'127.0.0.1:{port}', vault.pid, 16, handles=f'handles-{n}')
        alone = b.load('new', 'keep', f'127.0.0.1:{port}', vault.pid, 1, handles=f'handles-{n}')
        after = memory_kib(vault.pid)
        b.w.stop(vault, patience=FULL_S)
        return {('start', 'ms'): seconds * 1000, ('resident after the start', 'MiB'): at_start / 1024,
                ('resident after the load', 'MiB'): after / 1024,
                ('log and snapshots on disk', 'MiB'): folder_mib(b.w.path(f'scale-{n}')),
                ('sixteen callers: p50 of a release', 'us'): got['p50_us'],
                ('sixteen callers: p99 of a release', 'us'): got['p99_us'],
                ('sixteen callers: releases', '1/cpu-s'): b.per_cpu(got),
                ('one caller: p50 of a release', 'us'): alone['p50_us'],
                ('one caller: p99 of a release', 'us'): alone['p99_us']}
    got = b.samples('scale', {f'{n:,} shares': lambda n=n: all_of(n) for n in sizes})
    for what in next(iter(got.values()))[0]:
        for name, rounds in got.items():
            row.put(what[0], name, what[1], [r[what] for r in rounds])
    return row


def p15(b):
    """The time runs until the first connection. The floor reads the newest snapshot and the whole log."""
    row = Row('vault-start', 'Starting a vault', [
        'pleiad-vaultd-sim --workers 1', 'bench_floor scan FILE...'])
    options = big_vault(b)

    def start():
        vault, _, seconds = b.w.vault('machine', 'big', *options)
        b.w.stop(vault)
        return seconds * 1000

    def scan():
        files = [b.w.path('big', f) for f in os.listdir(b.w.path('big')) if f.startswith(('log.', 'snapshot.'))]
        newest = max((f for f in files if 'snapshot.' in f), default='')
        return float(b.w.run(['bench_floor', 'scan', *(f for f in files if 'snapshot.' not in f or f == newest)]))
    b.turns(row, f'start with {b.keys:,} shares', 'ms',
            {'pleiad': start, 'floor: log and snapshot read and opened by AES-GCM': scan})
    return row


def p16(b):
    entries = 1000 if b.quick else 1000000
    row = Row('log-verification', 'Verifying an audit log', [
        'pleiad audit verify --policy FOLDER/policy FOLDER', 'openssl dgst -sha256 BLOCKS'])
    b.w.run(['make_log', 'log', str(entries)])
    with open(b.w.path('blocks'), 'wb') as f:
        f.truncate(3 * 64 * entries)  # one for a leaf, two for a node
    b.turns(row, f'{entries:,} entries', 'ms', {
        'pleiad': lambda: b.timed(['pleiad', 'audit', 'verify', '--policy', b.w.path('log/policy'), b.w.path('log')], 1),
        'floor: SHA-256': lambda: b.timed(['openssl', 'dgst', '-sha256', b.w.path('blocks')], 1)})
    return row


def p17(b):
    """Only the time of the vault that creates the shares counts, and not that of its witnesses. The four vaults that
    cosign are not pinned to a core."""
    vault, address = b.serving()
    pid, seen = b.cosigned()
    row = Row('share-creation', 'Share creation on 64 connections', [
        'bench_load birth owner.pem ADDRESS policy.json 64 MS PID'])
    owner, policy = b.w.path('owner.pem'), 'policy.json'
    rounds, ms = b.rounds, b.ms
    b.rounds, b.ms = min(rounds, 3), 300  # `pleiad dev` lets anybody make 10,000 keys
    got = b.samples(row.key, {
        'pleiad': lambda: b.load(owner, 'birth', address, vault.pid, 64, handles=policy),
        'pleiad, three other vaults cosign its log': lambda: b.load(owner, 'birth', seen, pid, 64, False, policy)})
    for who, runs in got.items():
        row.put('shares made, for a cpu-second of the vault', who, '1/cpu-s', [b.per_cpu(r) for r in runs])
        row.put('shares made, for a second', who, '1/s', [r['requests'] / r['seconds'] for r in runs])
        row.put('p50', who, 'us', [r['p50_us'] for r in runs])
    b.rounds, b.ms = rounds, ms
    b.cosigned_end()
    return row


def p18(b):
    row = Row('share-memory', 'Memory of a vault with shares', [
        'bench_load idle owner.pem ADDRESS 1000'])
    options = big_vault(b)
    conns = 100 if b.quick else 1000
    row.put('nothing in it', 'pleiad', 'MiB', [b.counts['fresh'] / 1024])

    def full():
        vault, _, _ = b.w.vault('machine', 'big', *options)
        mib = memory_kib(vault.pid) / 1024
        b.w.stop(vault)
        return mib

    def idle(pid, port):
        before = memory_kib(pid)
        p = b.w.start(['bench_load', 'idle', b.w.path('owner.pem'), f'127.0.0.1:{port}', str(conns)],
                      stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        p.stdout.readline()
        grown = (memory_kib(pid) - before) / conns
        b.w.floor_end(p)
        return grown

    def ours():
        vault, port, _ = b.w.vault('machine', 'idle', *options)
        kib = idle(vault.pid, port)
        b.w.stop(vault)
        return kib

    def floor():
        f, port = b.w.floor('bench_floor', 'h2', b.w.dir, '1')
        kib = idle(f.pid, port)
        b.w.floor_end(f)
        return kib
    b.turns(row, f'{b.keys:,} shares', 'MiB', {'pleiad': full})
    b.turns(row, 'an idle connection', 'KiB', {'pleiad': ours, 'floor': floor})
    return row


def p19(b):
    """The vault and the load generator share two cores, so the figures vary with the scheduler."""
    row = Row('workers', 'Share release with one and two workers', [
        'pleiad-vaultd-sim --workers 1|2', 'bench_load keep new ADDRESS handles 64 MS PID'])
    b.serving()
    contenders, ends = {}, []
    for n, workers in (2, '2 workers'), (1, '1 worker'):
        vault, port, _ = b.w.vault('machine', f'workers-{n}', '--config', b.w.path('config.json'), '--workers', str(n))
        b.make(f'127.0.0.1:{port}', 100, f'handles-{n}')
        f, fport = b.w.floor('bench_floor', 'h2', b.w.dir, str(n))
        ends += [lambda v=vault: b.w.stop(v), lambda f=f: b.w.floor_end(f)]
        contenders[f'pleiad, {workers}'] = lambda v=vault, p=port, n=n: b.per_cpu(
            b.load('new', 'keep', f'127.0.0.1:{p}', v.pid, 64, False, f'handles-{n}'))
        contenders[f'floor, {workers}'] = lambda f=f, p=fport, n=n: b.per_cpu(
            b.load(b.w.path('owner.pem'), 'keep', f'127.0.0.1:{p}', f.pid, 64, False, f'handles-{n}'))
    for name, got in b.samples(row.key, contenders).items():
        row.put(name.split(', ')[1], name.split(', ')[0], '1/cpu-s', got)
    for end in ends:
        end()
    return row


def script(b, name, *args):
    """What a test program of the tree prints, with the programs of this build."""
    root = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..')
    done = subprocess.run([os.path.join(root, name), *args], env={**b.w.env, 'BUILD': b.w.build}, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f'{name}: status {done.returncode}\n{done.stdout[-2000:]}{done.stderr[-1000:]}')
    return done.stdout


def hostile(b):
    """Each attack uses many addresses, and shares the vault's two cores. A quote takes 50 ms, and the honest client
    requests none."""
    row = Row('hostile-peers', 'Latency of an honest client under attack', [
        'tests/siege/hostile.py --long'])
    told = script(b, 'tests/siege/long.sh', 'hostile.py --long')
    for who, n, ms in re.findall(r'^# (.*): (\d+) honest requests, p99 ([\d.]+) ms', told, re.M):
        row.put('p99 of an honest request', f'{who} ({int(n):,} requests)', 'ms', [float(ms)])
    return row


def strangers(b):
    """Unauthorised requests for an existing and a missing key are mixed at random. A public read in the same packet
    shows the work before the refusal's 5 ms tick. A t below 4.5 means that the means do not differ."""
    n = 100000
    row = Row('refusal-timing', 'Whether a refusal reveals that a key exists', [
        'bench/strangers 100000 build/bench'])
    kinds = {'none': 'neither is there', 'alike': 'a key like others', 'large': 'a key with a large policy'}
    told = script(b, 'bench/strangers', str(n), b.w.build)
    for key, what, missing, there, t in re.findall(
            r'^# (\w+) +(.*?) +\d+ +([\d.]+) us +([\d.]+) us +([-\d.]+) ', told, re.M):
        row.put(f'mean time until {what}', f'{kinds[key]}: it', 'us', [float(there)])
        row.put(f'mean time until {what}', f'{kinds[key]}: one that is missing', 'us', [float(missing)])
        row.put(f'Welch\'s t of {what}', kinds[key], 't', [abs(float(t))])
    return row


def log(b):
    row = Row('durable-writes', 'Durable writes', [
        'bench_log FOLDER'])
    row.put_lines(b.w.run(['bench_log', b.w.dir]))
    return row


def locksmith(b):
    return quorum.measure(b, Row('locksmith', 'The locksmith, from the last shard to decrypted secrets', [
        'pleiad secret send --yes', 'gpg --decrypt NAME.asc']))


ROWS = {
    **day.ROWS,
    **typed.ROWS, **gramine.ROWS,
    **agents.ROWS,
    **distance.ROWS,
    **languages.ROWS,
    **growth.ROWS,
    **custody.ROWS,
    **console.ROWS,
    **kv.ROWS,
    **maintenance.ROWS,
    **owners.ROWS,
    **logins.ROWS,
    **trips.ROWS,
    **items.ROWS,
    **counts.ROWS,
    **generations.ROWS,
    **holds.ROWS,
    **builds.ROWS,
    'cold-start': p1,
    'one-silent-vault': p2,
    'two-silent-vaults': p3,
    'share-handshakes': p5,
    'share-release': p6,
    'share-latency': p10,
    'shamir': p11,
    'evidence': p12,
    'policy': p13,
    'passkey': p14,
    'vault-start': p15,
    'log-verification': p16,
    'share-creation': p17,
    'share-memory': p18,
    'workers': p19,
    'scale': scale,
    'hostile-peers': hostile,
    'refusal-timing': strangers,
    'durable-writes': log,
    'locksmith': locksmith,
    'registry-etcd': registry.measure,
}
# The rows of docs/BENCHMARKS.md, whose methods are in methods.md. Each runs on the reference deployment.
# The others are instruments for developers, and only print their figures.
PUBLISHED = ['day', 'typed-threshold-sign', 'typed-threshold-wrap', 'typed-threshold-rsa', 'typed-operations',
             'typed-batches', 'typed-rsa', 'typed-gramine', 'agent-busy', 'agent-idle', 'agent-creation',
             'agent-pkcs11', 'kv-requests', 'distance', 'round-trips', 'growth-log', 'growth-memory', 'kv-memory',
             'growth-start', 'cold-start', 'maintain']
NOT_QUICK = {'registry-etcd', 'two-silent-vaults', 'hostile-peers', 'refusal-timing', 'durable-writes'}
