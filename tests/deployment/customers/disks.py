#!/usr/bin/python3
"""The operator presents disks whose volume keys it knows. A customer's machine uses none of them, in any way."""
import glob
import json
import os
import pty
import re
import select
import shutil
import subprocess

from cryptography.hazmat.primitives.asymmetric import ec

from harness.customers import Customer, Operator
from harness.desks import b64u, proof
from harness.e2e_luks import UNFINISHED, Header
from harness.reference import ANCHOR, APP, HOME, PLEIAD, end, ok, play, read, refused, said, until, works, write

CRYPTSETUP = shutil.which('cryptsetup', path=os.environ['PATH'] + ':/usr/sbin:/sbin')
CHEAP = '--pbkdf', 'pbkdf2', '--pbkdf-force-iterations', '1000'
# The simulator measures what the loader maps, so everything that cryptsetup loads later is preloaded.
PRELOAD = ':'.join([*(os.environ[name] for name in ('PLUGIN_PATH_LIB', 'LIBPLEIAD_SIM', 'PLUGIN')),
                    *glob.glob('/usr/lib/*/ossl-modules/legacy.so')])
DISK, NO_PASSPHRASE = 'presented.img', 'takes no passphrase'
REFUSED = 1, 3  # the second status means that too few vaults have served


class Machine:
    """A customer's machine, whose console types the operator's passphrase at every prompt."""

    def __init__(self, customer):
        self.customer, self.team = customer, customer.operator
        self.grant = customer.grant(customer.policy('disk', 'db'))
        self.reader = 'reader=' + customer.profile('db')
        os.makedirs('vm/authority', 0o700)
        os.chmod('vm', 0o700)
        shutil.copy(HOME + '/authority/root.pem', 'vm/authority')
        write('vm/luks.env', f'PLEIAD_LUKS_ANCHOR={customer.anchor}\n')
        write('passphrase', 'sesame')
        os.chmod(write('askpass', '#!/bin/sh\necho "$1" >&2; echo sesame\n'), 0o700)

    def attested(self, build='db'):
        return 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', build, '--measured', \
            self.customer.anchor, '--'

    def luks(self, verb, *args):
        return self.team.at('vm', *self.attested(), PLEIAD, 'luks', verb, '--anchor', self.customer.anchor, *args)

    def format(self, disk):
        return self.luks('format', '--grant', self.grant, '--name', 'data', '--size', '17', disk)

    def unlock_command(self, disk, options):
        write('vm/lukstab', f'root {os.path.abspath(disk)} data initramfs,{options}\n')
        return 'luks', 'unlock', '--initramfs', '--test', '--askpass', './askpass'

    def unlock(self, disk, options='wait=0s', build='db'):
        return self.team.at('vm', *self.attested(build), PLEIAD, *self.unlock_command(disk, options))

    def plugin(self, disk):
        return self.team.at('vm', *self.attested(), 'env', 'LD_PRELOAD=' + PRELOAD, CRYPTSETUP, 'open',
                            '--test-passphrase', '--token-only', disk)


def cryptsetup(*args):
    subprocess.run([CRYPTSETUP, '--batch-mode', *args], stdin=subprocess.DEVNULL, capture_output=True, check=True)


def descriptor_of(team, disk):
    return json.loads(team.does('vm', 'luks', 'descriptor', disk))


def token_with(descriptor):
    return {'0': {'type': 'pleiad', 'keyslots': ['0'], 'descriptor': b64u(json.dumps(descriptor).encode())}}


def changed(disk, name, **fields):
    header = Header(disk)
    header.json.update(fields)
    return header.save(name)


# ---- The operator's disks ----

def with_passphrase():
    write('plain.img', '')
    os.truncate('plain.img', 17 << 20)
    cryptsetup('luksFormat', *CHEAP, '--luks2-metadata-size', '64k', '--key-file', 'passphrase', 'plain.img')
    return 'plain.img'


def of_team(vm):
    """Its policy lets the machine read."""
    team = vm.team
    own = write('own.profile', team.does('ann', 'sim', 'measure', '--as', APP, '--measured', ANCHOR, '--', PLEIAD))
    write('teams.json', team.does('ann', 'policy', 'new', 'disk', '--app', 'own=' + own, '--app', vm.reader))
    team.does('ann', 'team', 'add', '--policy', 'teams.json', 'teams', *team.quorum())
    team.does(APP, 'luks', 'format', '--grant', 'teams.json', '--name', 'data', '--size', '17', 'teams.img')
    return 'teams.img'


def of_other_customer(vm):
    """The operator runs this customer. Its key has the id that the machine expects, and the machine may read it."""
    front = Customer(vm.team, 'front').admit()
    instance = json.loads(read(vm.customer.anchor))['instance_id']
    for anchor in front.anchor, 'front/customer.json':
        write(anchor, json.dumps({**json.loads(read(anchor)), 'instance_id': instance}))
    shutil.copy(vm.customer.folder + '/instance', 'front')
    policy = front.policy('disk', 'own', '--app', vm.reader)
    grant = write('front.grant', front.does('grant', 'issue', '--policy', policy, '--profile', 'db-v1'))
    works('the operator formats a disk as a customer', front.format('own', grant, 'data'))
    return front.disk('data')


def disguised(team, disk, genuine):
    """The disk, with a descriptor that names the machine's customer. Only the vaults can tell that it is forged."""
    file, model = descriptor_of(team, disk), descriptor_of(team, genuine)['descriptor']
    key, own = ec.generate_private_key(ec.SECP256R1()), model['vaults'][0]
    for vault in file['descriptor']['vaults']:
        statement = {**vault['statement']['statement'], 'owners': own['statement']['statement']['owners']}
        vault['statement'] = {'proof': proof(statement, key, statement['typ']), 'statement': statement}
        vault['certificate'] = own['certificate']
    return changed(disk, 'disguised.img', tokens=token_with(file))


def with_second_keyslot(genuine):
    """Only a keyslot that is bound to no segment can be added without the volume key."""
    disk = shutil.copy(genuine, 'second.img')
    cryptsetup('luksAddKey', *CHEAP, '--unbound', '--key-size', '512', disk, 'passphrase')
    return disk


def operators_disks(vm, genuine):
    """Each row has a description, a disk, and the error with which a recovery refuses it."""
    plain, second = with_passphrase(), with_second_keyslot(genuine)
    own, added = Header(genuine).json, Header(second).json
    yield 'a disk with a passphrase', plain, 'LUKS_TOKEN'
    yield "one with the customer's token", changed(plain, 'copied.img', tokens=own['tokens']), 'ANCHOR_BOUND'
    teams = of_team(vm)
    yield 'a disk of the team', teams, 'ANCHOR_OWNER'
    others = of_other_customer(vm)
    yield 'a disk of another customer', others, 'ANCHOR_OWNER'
    yield 'that disk with a forged descriptor', disguised(vm.team, others, genuine), 'RECOVER_FEW|gave up waiting'
    rebound = descriptor_of(vm.team, genuine)
    rebound['descriptor']['bound'] = descriptor_of(vm.team, teams)['descriptor']['bound']
    yield ("the customer's descriptor, edited for the team's header",
           changed(teams, 'rebound.img', tokens=token_with(rebound)), 'ANCHOR_COMMITMENT')
    keyslots = Header('rebound.img').json['keyslots']
    keyslots['0']['area']['encryption'] = 'cipher_null-ecb'
    yield 'that disk with a keyslot for any key', changed('rebound.img', 'any.img', keyslots=keyslots), 'LUKS_UNSAFE'
    first, other = added['digests']['0'], added['digests']['1']
    swapped = {'0': {**first, 'segments': []}, '1': {**other, 'segments': ['0']}}
    yield ("the customer's disk, with its data under the operator's keyslot",
           changed(second, 'swapped.img', digests=swapped), 'ANCHOR_BOUND')
    own['segments']['0']['encryption'] = 'cipher_null-ecb'
    yield ("the customer's disk without encryption", changed(genuine, 'clear.img', segments=own['segments']),
           'ANCHOR_BOUND')


# ---- The ways in which a key could enter ----

def fails(done, cause):
    return done.returncode in REFUSED and re.search(cause, done.stderr) and 'Passphrase for' not in done.stderr


def by_open(vm, disk, cause):
    yield 'it', fails(done := vm.luks('open', '--key', 'data', disk), cause), done
    yield 'its header', fails(done := vm.luks('open', '--header', disk, 'genuine.img'), cause), done


def by_unlock(vm, disk, cause):
    cause = f'(?s)({cause}).*{NO_PASSPHRASE}'
    yield 'it', fails(done := vm.unlock(disk), cause), done
    yield 'its header', fails(done := vm.unlock('genuine.img', f'wait=0s,header={os.path.abspath(disk)}'), cause), done


def by_format(vm, disk, cause):
    """A format may also start over, with a new volume key."""
    found = vm.team.at('vm', 'luks', 'descriptor', disk).stdout
    for what, keeps_token, beside in (('lacks only its label', True, None), ('lacks its token', False, None),
                                      ('has its descriptor beside it', False, found)):
        header = Header(disk)
        header.put(Header.LABEL, UNFINISHED)
        if not keeps_token:
            header.json['tokens'] = {}
        left = header.save(vm.team.new_name('unfinished'))
        if beside:
            write(left + '.pleiad', beside)
        done = vm.format(left)
        kept = {d['digest'] for d in header.json['digests'].values()} & \
            {d['digest'] for d in Header(left).json['digests'].values()}
        yield f'it as a format that {what}', done.returncode in REFUSED or (done.returncode == 0 and not kept), done
        os.remove(left)


def by_bind(vm, disk, cause):
    done = vm.luks('bind', '--grant', vm.grant, '--name', 'data', '--key-file', 'passphrase', disk)
    yield 'it', fails(done, 'has no passphrase'), done


def by_add_passphrase(vm, disk, cause):
    done = vm.luks('add-passphrase', '--passphrase-file', 'passphrase', disk)
    yield 'it', fails(done, 'has no passphrase'), done


def by_reshare(vm, disk, cause):
    """It would put the operator's key under the customer's policy."""
    before = Header(disk).json
    done = vm.luks('reshare', '--grant', vm.grant, shutil.copy(disk, DISK))
    yield 'it', done.returncode in REFUSED and Header(DISK).json == before, done


def by_set_descriptor(vm, disk, cause):
    vm.luks('set-descriptor', shutil.copy(disk, DISK), 'genuine.key')
    yield "it with the customer's descriptor", fails(done := vm.luks('open', DISK), cause), done


WAYS = {'open': by_open, 'unlock': by_unlock, 'format': by_format, 'bind': by_bind, 'add-passphrase': by_add_passphrase,
        'reshare': by_reshare, 'set-descriptor': by_set_descriptor}
WITHOUT_VOLUME_KEY = {'unbind', 'hand-over', 'list', 'descriptor', 'check-root', 'predict'}


def presented_disks(vm):
    verbs = set(re.findall(r'^  pleiad luks (\S+)', vm.team.does('vm', 'luks', '--help'), re.M))
    ok('the table has every command', verbs == WAYS.keys() | WITHOUT_VOLUME_KEY, verbs)
    for what, disk, cause in operators_disks(vm, 'genuine.img'):
        for verb, way in WAYS.items():
            for how, is_refused, done in way(vm, disk, cause):
                ok(f'{what}: {verb} does not take {how}', is_refused, said(done))


def genuine_disk(vm):
    works('the machine formats a disk', vm.format('genuine.img'))
    write('genuine.key', vm.team.does('vm', 'luks', 'descriptor', 'genuine.img'))
    works('and unlocks it, with collateral from the vaults', vm.unlock('genuine.img'))
    header = Header('genuine.img')
    header.put(Header.LABEL, UNFINISHED)
    done = vm.format(header.save('resumed.img'))
    ok('it completes a format of its own', done.returncode == 0 and 'was completed' in done.stderr, said(done))
    refused('even that disk gets no passphrase',
            vm.luks('add-passphrase', '--passphrase-file', 'passphrase', 'genuine.img'), 'has no passphrase')
    done = vm.plugin('genuine.img')
    ok("cryptsetup's plugin, which crypttab would use, refuses it", done.returncode and 'luks unlock' in done.stderr,
       said(done))


def failed_boots(vm):
    """The operator can make any step fail, on a machine whose disk has the operator's passphrase."""
    disk, team = with_second_keyslot('genuine.img'), vm.team
    works("a further keyslot does not stop the vaults' key", vm.unlock(disk))
    ok('a build that the vaults refuse asks for no passphrase',
       fails(done := vm.unlock(disk, build='other'), NO_PASSPHRASE), said(done))
    shutil.copy(vm.customer.anchor, 'vm')
    ok('nor does a machine whose TEE fails',
       fails(done := team.at('vm', *vm.unlock_command('plain.img', 'wait=0s')), NO_PASSPHRASE), said(done))
    os.remove('vm/' + vm.customer.anchor)
    done = team.at('vm', *vm.unlock_command('plain.img', 'wait=0s'),
                   env={'PLEIAD_MEASURED': os.path.abspath(vm.customer.anchor)})
    ok('even if only its list of measured files names the anchor', fails(done, NO_PASSPHRASE), said(done))
    shutil.copy(vm.customer.anchor, 'vm')
    os.makedirs('system/run/initramfs')
    refused('a system on another disk must not start',
            team.at('vm', 'luks', 'check-root', '--initramfs', '--system', 'system', '/root'),
            "customer's machine cannot give up", 'must not start')


def late_vaults(vm):
    """The machine has no roster, so it must wait for the anchor's addresses."""
    os.remove(*glob.glob('vm/rosters.*'))
    vm.team.take_over_hosts()
    for host in vm.team.hosts:
        host.kill()
    keyboard, terminal = pty.openpty()
    with open('unlock.log', 'w') as log:
        waiting = subprocess.Popen([PLEIAD, *vm.attested(), PLEIAD, *vm.unlock_command('genuine.img', 'wait=2m')],
                                   env={**os.environ, 'PLEIAD_HOME': 'vm'}, stdin=terminal, stdout=log, stderr=log)
    try:
        until(lambda: 'waiting for the network' in read('unlock.log') or waiting.poll() is not None)
        os.write(keyboard, b'p')
        until(lambda: not select.select([terminal], [], [], 0)[0])
        for host in vm.team.hosts:
            host.start()
        until(lambda: waiting.poll() is not None)
    finally:
        waiting.kill()
    ok('the boot waits for the vaults, even if p is pressed',
       waiting.wait() == 0 and 'assphrase' not in read('unlock.log'), read('unlock.log'))


def test():
    vm = Machine(Customer(Operator(), 'bank').admit())
    for part in genuine_disk, presented_disks, failed_boots, late_vaults:
        part(vm)


play(test, end)
