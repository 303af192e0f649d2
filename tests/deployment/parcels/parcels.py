#!/usr/bin/python3
"""Ann, one administrator of three, keeps parcels or delivers them without a record. The argument names parts."""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness.reference import Failed, Reference, constellation, end, ok, play, read, said, until, write
from harness.killing import IS_SIMULATED
from harness.parcel import Connection, Courier, copies
from harness.vault_host import HOME, program
from harness.agents import free_port

CHANGED = 'has changed or deleted the key'
ROUND_LIFE_S = 5


class Key:
    """Two replicas, of the four that its policy allows."""

    def __init__(self, team):
        self.team, self.ann, self.name = team, team.courier, team.new_name('key')
        team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', self.name, '--replicas', '2',
                  '--policy', 'policy.json')
        held = copies(f'{team.folder("ben")}/keys/{self.name}.key')
        self.source, self.handle = next(iter(held.items()))
        self.target, self.other = (vault for vault in self.ann.endpoints if vault not in held)

    def seal(self, route='replicate'):
        return self.ann.seal(self.handle, self.source, self.target, route)

    def hide(self):
        self.ann.deliver(self.target, self.seal())
        return self

    def state(self):
        return self.ann.state(self.target, self.handle)

    def run(self, verb, *options):
        return self.team.at('ben', 'key', verb, '--key', self.name, *options)

    def by_quorum(self, verb, *options):
        request = 'approval', 'request', '--op', verb, '--key', self.name
        return self.run(verb, *options, *self.team.approval('ben', *request))

    def narrow(self):
        return self.run('disallow', '--to', 'ann', '--op', 'sign')

    def retire_version(self):
        self.run('rotate')
        return self.run('rotate', '--min-version', '2')

    def refuses(self, what, parcel, cause):
        try:
            text = self.ann.deliver(self.target, parcel)
        except Failed as failure:
            text = failure.text
        ok(what, cause in text and self.source[:8] in text and self.state() is None, text)


def kept(team):
    key = Key(team)
    parcel = key.seal()
    key.by_quorum('delete')
    key.refuses('a parcel does not revive a deleted key', parcel, CHANGED)
    done = key.by_quorum('destroy', '--yes')
    ok('the key is destroyed', done.returncode == 0, said(done))
    key.refuses('nor a destroyed one', parcel, CHANGED)

    key = Key(team).hide()
    ok('the parcel of an unchanged key gives an active copy', key.state() == 'active')
    key.ann.deliver(key.other, key.ann.seal(key.handle, key.target, key.other, 'hand_over'))
    done = key.run('freeze')
    ok('a freeze reaches a copy that nothing records',
       done.returncode == 0 and key.ann.state(key.other, key.handle) == 'frozen', said(done))
    ok('and one that could repeat its hand-over',
       'handed_over' not in key.ann.call(key.target, f'keys/{key.handle}?copies'))


def refusal(call, *args):
    try:
        call(*args)
    except Failed as failure:
        return failure.text
    return ''


def moved(team):
    """Ann may delete the source of a hand-over without the quorum, but only if the key loses no copy by that."""
    key = Key(team)
    ann, route = key.ann, 'keys/' + key.handle
    holder, = ann.endpoints.keys() - {key.source, key.target, key.other}

    def deletion(source, witness):
        challenge = ann.call(source, route + '?frozen')['challenge']
        proof = {'shown': ann.call(witness, f'{route}?frozen={challenge}')['statement'],
                 'shown_by': ann.call(witness, 'identity')['key_list']}
        return refusal(ann.call, source, route, proof, 'DELETE')

    ann.deliver(key.target, key.seal('hand_over'))
    ann.deliver(key.other, ann.seal(key.handle, holder, key.other))
    ann.seal(key.handle, holder, key.target, 'hand_over')
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up', '--no-maintainer')
    ok('a copy does not vouch for a source whose parcel it never got', 'denied' in deletion(holder, key.target))
    ok('nor for one that it only replicates', 'denied' in deletion(holder, key.other))
    ok('but for its own source, also after a restart',
       not deletion(key.source, key.target) and ann.state(key.source, key.handle) == 'deleted')


def creation(key):
    """A request for another key with this one's policy."""
    policy = key.ann.call(key.source, f'keys/{key.handle}/policy')['policy']
    return {'commitment': 'A' * 43, 'policy': policy, 'type': 'ed25519'}


def prepared(team):
    key = Key(team)
    ann, ben = key.ann, Courier(team, 'ben', key.ann.endpoints)
    key.handle = ann.call(key.source, 'keys', creation(key))['statement']['statement']['handle']
    ok('only its creator seals a prepared key', 'denied' in refusal(ben.seal, key.handle, key.source, key.target))
    ok('and cannot hand it over', refusal(key.seal, 'hand_over'))
    parcel = key.seal()
    key.refuses('its parcel is refused before the activation', parcel, CHANGED)
    ann.call(key.source, f'keys/{key.handle}/activate', {})
    ann.deliver(key.target, parcel)
    ok('and accepted afterwards', key.state() == 'active')

    key.handle = ann.call(key.source, 'keys', creation(key))['statement']['statement']['handle']
    parcel = key.seal()
    for verb in 'activate', 'freeze':
        ann.call(key.source, f'keys/{key.handle}/{verb}', {})
    key.refuses('unless the key has been frozen since', parcel, CHANGED)


def rounds(team):
    """Each request would be decided at once if an earlier round confirmed the roster for it."""
    key = Key(team)
    route = f'keys/{key.handle}/'
    new = key.ann.call(key.source, 'keys', creation(key))['statement']['statement']['handle']
    transfer = {'offer': key.ann.call(key.target, 'import-key'), 'vault_id': key.target}
    old, once, narrowing, fresh, sealing = (Connection(key.ann, key.source) for _ in range(5))
    old.call(route + 'rotate', {})
    time.sleep(ROUND_LIFE_S)
    version = [connection.call(route + 'rotate', {}) for connection in (narrowing, once)][-1]['version']
    witnesses = [v['vault_pid'] for vault, v in team.vaults.items() if vault != key.source]
    cases = {'a round confirms nothing after five seconds': (old, {}),
             'nor on another connection': (fresh, {}),
             'nor a retirement': (narrowing, {'min_version': 2}),
             'it confirms one rotation': (once, {}),
             'but no second one': (once, {})}
    try:
        for pid in witnesses:
            os.kill(pid, signal.SIGSTOP)
        until(lambda: all(map(is_stopped, witnesses)))
        streams = {what: connection.send(route + 'rotate', body) for what, (connection, body) in cases.items()}
        sealed = sealing.call(f'keys/{new}/replicate', transfer)
        answers = {what: cases[what][0].receive(stream) for what, stream in streams.items()}
    finally:
        for pid in witnesses:
            os.kill(pid, signal.SIGCONT)
    for what, answer in answers.items():
        ok(what, ('outcome-unknown' in json.dumps(answer)) == what.startswith('it') and 'version' not in answer, answer)
    ok("a prepared key's parcel is withheld without witnesses", sealed.get('status') == 503, sealed)
    until(lambda: not refusal(key.ann.call, key.source, route[:-1]))
    now = key.ann.call(key.source, route[:-1])
    ok('only that rotation has happened', (now['versions'][0]['version'], now['min_version']) == (version + 1, 1), now)


def is_stopped(pid):
    """The simulator stops a process at once, and does not show that in /proc."""
    return IS_SIMULATED or all(read(f'/proc/{pid}/task/{task}/stat').rsplit(')', 1)[1].split()[0] == 'T'
                               for task in os.listdir(f'/proc/{pid}/task'))


def revoked(team):
    key = Key(team)
    request = {'offer': key.ann.call(key.target, 'import-key'), 'vault_id': key.target}

    def seal():
        return refusal(key.ann.call, key.source, f'keys/{key.handle}/replicate', request)

    ok("the source verifies the target's certificate, and remembers it", not seal() and not seal())
    number = team.vaults[key.target]['number']
    shutil.copytree(f'{HOME}/machine-{number}', 'twin', ignore=shutil.ignore_patterns('*.sock'))
    with subprocess.Popen([program('pleiad-simd'), '--dir', 'twin', '--authority', HOME + '/authority', '--revoked',
                           '--ready-fd', '1'], stdout=subprocess.PIPE) as machine:
        machine.stdout.read(1)
        machine.terminate()
    os.kill(team.vaults[key.source]['vault_pid'], signal.SIGHUP)
    ok('it refuses that certificate once the machine is revoked', until(lambda: 'revoked' in seal().lower()), seal())


def changes(team):
    for what, change in {'freeze': lambda key: key.run('freeze'), 'narrowing': Key.narrow,
                         'retirement of a version': Key.retire_version}.items():
        key = Key(team)
        parcel, done = key.seal(), change(key)
        ok(f'a {what} succeeds', done.returncode == 0, said(done))
        key.refuses('and a parcel does not undo it', parcel, CHANGED)

    key = Key(team)
    parcel = key.seal('hand_over')
    key.by_quorum('unfreeze')
    key.refuses('the parcel of an aborted hand-over is refused', parcel, CHANGED)
    key.ann.seal(key.handle, key.source, key.other, 'hand_over')
    key.refuses('also during a later hand-over', parcel, CHANGED)

    key = Key(team)
    parcel = key.seal()
    key.ann.seal(key.handle, key.source, key.other)
    key.ann.deliver(key.target, parcel)
    ok('another replication does not outdate a parcel', key.state() == 'active')


def overtaken(team):
    key = Key(team)
    parcel = key.seal()
    team.does('ann', 'team', 'add', '--role', 'admin', 'dee=' + team.join('dee'), *team.quorum())
    later = Key(team)  # Its creation waits until vaults have verified each other's new generations.
    until(lambda: team.at('ann', 'status').returncode == 0)
    text = refusal(key.ann.deliver, key.target, parcel)
    ok('a parcel from before a change of administrators is refused as outdated',
       'generation_stale' in text and key.state() is None, text)
    ok('and a new one is accepted', key.hide().state() == 'active' and later.hide().state() == 'active')


def unrecorded(team):
    for what, change in {'narrowing': Key.narrow, 'retirement of a version': Key.retire_version,
                         'deletion': lambda key: key.by_quorum('delete')}.items():
        key = Key(team).hide()
        done = change(key)
        ok(f'a {what} freezes a further copy, fails and names it', done.returncode != 0 and key.state() == 'frozen' and
           f'vault {key.target[:8]} holds a further copy' in said(done), said(done))
    remedy = said(done).split('`pleiad ')[1].split('`')[0].split()
    team.does('ben', *remedy, *team.approval('ben', *remedy, option='--request'))
    ok('the command in the message deletes it', key.state() == 'deleted')


class Relay:
    """Takes over a vault's address, and can hold back what the vault sends."""

    def __init__(self, host):
        host.kill()
        self.listener = socket.create_server(('127.0.0.1', int(host.endpoint.split(':')[1])))
        self.port, self.gate = free_port(), threading.Lock()
        host.endpoint = f'127.0.0.1:{self.port}'
        host.start()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            with contextlib.suppress(OSError):
                caller, vault = self.listener.accept()[0], socket.create_connection(('127.0.0.1', self.port))
                for args in (caller, vault, contextlib.nullcontext()), (vault, caller, self.gate):
                    threading.Thread(target=self.carry, args=args, daemon=True).start()

    @staticmethod
    def carry(sender, receiver, gate):
        with contextlib.suppress(OSError):
            while data := sender.recv(65536):
                with gate:
                    receiver.sendall(data)
            receiver.shutdown(socket.SHUT_RDWR)


def outages(team):
    key, hidden = Key(team), Key(team).hide()
    honest = next(each for each in map(Key, [team] * 30) if hidden.target in (each.target, each.other))
    team.take_over_hosts()
    hosts = {vault: host for vault, at in key.ann.endpoints.items() for host in team.hosts if host.endpoint == at}

    def await_vaults():
        until(lambda: team.at('ben', 'constellation', 'status').returncode == 0)
        time.sleep(1.5)  # Vaults call a witness again a second after it has failed.

    def is_held(done):
        return done.returncode == 0 and f'{hidden.target[:8]} has not confirmed this, but will get it' in said(done)

    await_vaults()
    hosts[hidden.target].kill()
    for change, done in (('narrowing', hidden.narrow()), ('retirement', hidden.retire_version()),
                         ('freeze', hidden.run('freeze'))):
        ok(f'a {change} leaves a hold for a vault that it could not search', is_held(done), said(done))
    ok('the recorded copies are frozen', hidden.ann.state(hidden.source, hidden.handle) == 'frozen')
    for change, done in (('narrowing', honest.narrow()), ('retirement', honest.retire_version()),
                         ('freeze', honest.run('freeze')), ('deletion', honest.by_quorum('delete'))):
        ok(f'so does a {change} if no holder has sent that vault a copy', is_held(done), said(done))
    done = honest.by_quorum('destroy', '--yes')
    ok('a destruction is not reported as complete', done.returncode == 3 and 'pleiad repair' in said(done), said(done))
    hosts[hidden.target].start()
    await_vaults()
    done = team.at('cy', 'repair', '--all')
    ok('until a repair has asked that vault', honest.name not in team.does('cy', 'key', 'list'), said(done))
    ok('a repair freezes the copy there', hidden.state() == 'frozen', said(done))

    parcel = key.seal()
    hosts[key.source].kill()
    key.refuses('a parcel is refused while its source is down', parcel, 'did not confirm')
    relay = Relay(hosts[key.source])
    key.ann.endpoints[key.source] = hosts[key.source].endpoint
    await_vaults()
    key.refuses('and after its restart', parcel, 'before its restart')

    parcel = key.seal()
    with ThreadPoolExecutor() as pool, relay.gate:
        # On a slow machine, the cause may be that the target has stopped waiting.
        delivery = pool.submit(key.refuses, 'a delayed confirmation does not outlast a search', parcel, '')
        time.sleep(0.7)
        key.ann.call(key.source, f'keys/{key.handle}/freeze', {})
        key.state()
    delivery.result()


def test():
    team = Reference()
    team.vaults = constellation.vaults()
    team.courier = Courier(team, 'ann', {vault: v['endpoint'] for vault, v in team.vaults.items()})
    policy = json.loads(team.does('ben', 'policy', 'new', 'signing', '--client', 'ann', '--client', 'ben'))
    policy.setdefault('lifecycle', {})['replicas'] = 4
    write('policy.json', json.dumps(policy))
    parts = {part.__name__: part for part in
             (kept, moved, prepared, rounds, revoked, changes, overtaken, unrecorded, outages)}
    for name in sys.argv[1].split('_'):
        parts[name](team)


play(test, end)
