"""A team whose hosts are replaced, and an administrator who relays the steps of a rebuild by hand."""
import base64
import json

from harness.reference import Failed, Host, Reference, ok, read, until
from harness import vault_host
from harness.parcel import Courier


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip('=')


def decode(text):
    return base64.urlsafe_b64decode(text + '==')


def xor(a, b):
    return bytes(x ^ y for x, y in zip(a, b))


def refused(what, code, action, *args, **more):
    try:
        ok(what, False, action(*args, **more))
    except Failed as failure:
        ok(what, f'"{code}"' in failure.text, failure)


class Team(Reference):
    def __init__(self):
        super().__init__()
        self.endpoints, self.addresses = {}, {}  # of the listed vaults, and of all that there have been
        self.take_over_hosts()
        self.await_vaults()
        self.ann = Courier(self, 'ann', self.endpoints)

    def await_vaults(self):
        until(lambda: self.at('ann', 'constellation', 'status').returncode == 0)
        self.endpoints.clear()
        for vault in json.loads(self.does('ann', 'constellation', 'status', '--json'))['vaults']:
            self.endpoints[vault['vault_id']] = self.addresses[vault['vault_id']] = vault['endpoint']

    def vault_at(self, endpoint):
        return next(vault for vault, address in self.endpoints.items() if address == endpoint)

    def lose(self, *places, machine=None, build=None, options=()):
        """Replaces the hosts with these indices by empty ones at the same addresses."""
        words = []
        for place in places:
            old = self.hosts[place]
            old.switch_off()
            self.hosts[place] = Host(machine or len(vault_host.hosts) + 1, old.endpoint, build)
            words += old.endpoint, '--replace', self.vault_at(old.endpoint)
        self.does('ann', 'constellation', 'add', '--yes', *words, *options, *self.quorum())
        self.await_vaults()

    def split(self, name, *options, k=2, text='a secret'):
        """Only Cy may read it."""
        self.does('cy', 'key', 'split', '--name', name, '-k', str(k), '-n', '4', *options, input=text)
        return Split(self, json.loads(read(f'{self.folder("cy")}/keys/{name}.key'))['descriptor'])

    def advice(self, name):
        return [piece for piece in self.status()['advice']
                if name in piece['text'].partition(': ')[0].replace(',', '').split()
                and 'AT RISK' not in piece['text']]


class Split:
    """Shares are named by their positions in the descriptor."""

    def __init__(self, team, descriptor):
        self.team, self.descriptor = team, descriptor
        self.origins = [vault['vault_id'] for vault in descriptor['vaults']]
        self.handles = [vault['handle'] for vault in descriptor['vaults']]

    def terms(self, **changes):
        d = {**self.descriptor, **changes}
        return encode(b''.join(decode(d[name]) for name in ('link_secret', 'key_id', 'split_id', 'bound'))
                      + d['generation'].to_bytes(8, 'big') + bytes([d['k'], d['n']])
                      + bytes.fromhex(''.join(self.origins)))

    def vault(self, position):
        return self.team.vault_at(self.team.addresses[self.origins[position]])

    def position_at(self, place):
        return [self.team.addresses[vault] for vault in self.origins].index(self.team.hosts[place].endpoint)

    def call(self, position, route, body=None, caller=None):
        return (caller or self.team.ann).call(self.vault(position), f'keys/{self.handles[position]}/{route}', body)

    def state(self, position):
        return self.team.ann.state(self.vault(position), self.handles[position])

    def evidence(self):
        return [self.team.ann.call(self.vault(position), 'import-key') for position in range(4)]

    def step(self, position, step, caller=None, **members):
        body = {'step': step, 'split': self.terms(), 'evidence': [], 'offers': [], **members}
        return self.call(position, 'rebuild', body, caller)


class Run:
    """Rebuilds the share of one host, with the helpers `a` and `b`. Holder `c` only makes an offer."""

    def __init__(self, split, places=None):
        """`places` has the hosts of the target, a, b and c. By default, the first host is the target."""
        self.split = split
        places = places or [0, *sorted((1, 2, 3), key=split.position_at)]
        self.lost, self.a, self.b, self.c = map(split.position_at, places)
        self.members = {'lost': self.lost, 'helpers': 1 << self.a | 1 << self.b, 'evidence': split.evidence()}
        self.offers = [{} if position == self.lost else self.open(position) for position in range(4)]

    def open(self, position, **changes):
        return self.split.step(position, 'open', **{**self.members, **changes})

    def deal(self, position, **changes):
        return self.split.step(position, 'deal', **{**self.members, 'offers': self.offers, **changes})

    def dealing(self, position):
        """The helper's note and its masked term."""
        data = decode(self.deal(position)['data'])
        end = 4 + int.from_bytes(data[:4], 'big')
        return data[:end], data[end:]

    def seal(self, dealing=None):
        note, term = dealing or self.dealing(self.a)
        sealed = self.deal(self.b, notes=encode(note), sum=encode(term))
        run = {**self.members, 'step': 'certify', 'split': self.split.terms(), 'evidence': [], 'offers': self.offers}
        return {'ceremony': run, **{name: sealed[name] for name in ('parcel', 'policy', 'type', 'voucher')}}

    def deliver(self, parcel):
        return self.split.team.ann.deliver(self.split.vault(self.lost), parcel)
