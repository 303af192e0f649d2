"""The load of upgrade.py: clients and agents' applications that note every failed call."""
import threading
import time
from functools import partial

from user_model import Violation
from harness.reference import Failed, ok
from released_things import AnySigner
from things import Cipher, DataOwnersKey, KvSecret, Served

HELLO = 'aGVsbG8='
KINDS = {'whole': ('--replicas', '3'), 'joint': ('--threshold', '2')}


def expect(found, wanted):
    if found != wanted:
        raise Failed(0, f'{found!r} instead of {wanted!r}')


class Phase:
    """What the callers do at present, besides their uses."""

    def __init__(self):
        self.busy = False  # Otherwise they pause for longer, and write and create only once in each step.
        self.writes = True  # KV secrets and new keys

    def change(self, action, *args):
        self.busy = True
        try:
            action(*args)
        finally:
            self.busy = False


class Caller(threading.Thread):
    """Repeats its calls. It retries none that has failed."""
    rounds_for_all = 1  # after so many rounds, it has used all that it has

    def __init__(self, name, phase):
        super().__init__(name=name, daemon=True)
        self.phase = phase
        self.rounds, self.failures, self.ending = 0, [], threading.Event()
        self.longest_s, self.created = 0, []
        self.is_due, self.awaited = False, 0  # It does not pause until it has made the awaited number of rounds.

    def run(self):
        while self.pause():
            began = time.monotonic()
            try:
                self.make_round()
            except (Failed, Violation) as failure:
                self.failures.append(failure)
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            self.rounds += 1

    def pause(self):
        """Returns whether to go on."""
        for tenths in range(30):
            if self.rounds < self.awaited or (self.phase.busy and tenths >= 3) or self.ending.wait(0.1):
                break
        return not self.ending.is_set()

    def make_round(self):
        is_due, self.is_due = self.phase.busy or self.is_due, False
        if is_due and self.phase.writes:
            self.create(str(self.rounds))
            self.write(str(self.rounds))
        self.use()

    def create(self, suffix):
        """Creates its kinds of keys. For each, it adds a function that uses it to `created`."""

    def write(self, suffix):
        """Likewise for a KV secret."""


class Client(Caller):
    def __init__(self, name, phase, team, who):
        super().__init__(name, phase)
        self.team, self.who = team, who
        for kind, options in KINDS.items():
            team.released.does(who, 'key', 'create', '--type', 'ed25519', '--name', f'{who}-{kind}', *options)
        team.released.does(who, 'key', 'split', '--name', who + '-split', '-k', '2', '-n', '4', input='a secret')

    def sign(self, name):
        self.team.does(self.who, 'sign', '--key', name, input='a message')

    def use(self):
        for kind in KINDS:
            self.sign(f'{self.who}-{kind}')
        expect(self.team.does(self.who, 'key', 'recover', '--key', self.who + '-split'), 'a secret')

    def create(self, suffix):
        for kind in KINDS:
            name = f'{self.who}-{kind}-{suffix}'
            self.team.does(self.who, 'key', 'create', '--type', 'ed25519', '--name', name, *KINDS[kind])
            self.created.append(partial(self.sign, name))


class Application(Caller):
    def __init__(self, name, phase, team, who):
        super().__init__(name, phase)
        self.team, self.who = team, who
        self.create('first')
        self.write('first')

    def call(self, method, route, **body):
        return self.team.request(self.who, method, route, **body)

    def encrypt(self, name):
        sealed = self.call('POST', 'transit/encrypt/' + name, plaintext=HELLO)['ciphertext']
        expect(self.call('POST', 'transit/decrypt/' + name, ciphertext=sealed)['plaintext'], HELLO)

    def read(self, name):
        expect(self.call('GET', 'secret/data/' + name)['data'], {'name': name})

    def use(self):
        self.encrypt(self.who + '-first')
        self.read(self.who + '-first')

    def create(self, suffix):
        name = f'{self.who}-{suffix}'
        self.call('POST', 'transit/keys/' + name, type='aes256-gcm96')
        self.created.append(partial(self.encrypt, name))

    def write(self, suffix):
        name = f'{self.who}-{suffix}'
        self.call('POST', 'secret/data/' + name, data={'name': name})
        self.created.append(partial(self.read, name))


class User(Caller):
    """Uses one thing after the other, with the programs that created them, and keeps what it encrypts or stores."""

    def __init__(self, name, phase, things):
        super().__init__(name, phase)
        self.things, self.rounds_for_all = things, len(things)

    def use(self):
        thing = self.things[self.rounds % len(self.things)]
        if isinstance(thing, AnySigner):
            thing.sign()
        else:
            thing.verify(thing.results[-1])
        if isinstance(thing, KvSecret):
            if self.phase.writes:
                thing.results.append(thing.use())
        elif isinstance(thing, (Cipher, DataOwnersKey, Served)):
            thing.results.append(thing.use())


def check(callers, step, uses_all):
    """Waits until each caller has made a whole round since the step, or has used all that it has."""
    for caller in callers:
        caller.is_due, caller.awaited = True, caller.rounds + 1 + (caller.rounds_for_all if uses_all else 1)
    for caller in callers:
        while caller.is_alive() and caller.rounds < caller.awaited:  # each call has a timeout of its own
            caller.join(0.1)
    failures = [f'{caller.name} has stopped' for caller in callers if not caller.is_alive()]
    for caller in callers:
        found, caller.failures = caller.failures, []
        failures += [f'{caller.name}, one of {len(found)}: {failure}' for failure in found[:3]]
    ok(f'{step}: no call has failed in {sum(caller.rounds for caller in callers)} rounds of up to '
       f'{max(caller.longest_s for caller in callers):.0f} s', not failures, *failures)
