"""Events that happen to the machines, and what the deployment guide does about them."""
import glob
import json
import os
import resource
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor, wait as wait_for
from contextlib import contextmanager, suppress

import advice
import on_things
import vault_host
from checks import agents_wait, must_work, report_is_true
from model import ACTIVE, FROZEN, LOST, Violation
from reference import AGENTS, CUSTODIANS, Failed, Host, said, write

WEEK_S = 7 * 24 * 3600


def victims(life, thing, count):
    """Prefers the hosts that hold the thing, and among those the oldest, which hold what has not been repaired."""
    holders = [life.team.endpoints.get(vault) for vault in thing.holders()]
    hosts = life.dice.sample(life.team.hosts, len(life.team.hosts))
    return sorted(hosts, key=lambda host: (host.endpoint not in holders, max(host.number, len(hosts))))[:count]


# ---- One vault fails for a while

@contextmanager
def killed(host, *_):
    host.kill()
    yield
    host.start()


@contextmanager
def silent(host, *_):
    host.process.send_signal(signal.SIGSTOP)
    yield
    host.process.send_signal(signal.SIGCONT)


@contextmanager
def full(host, *_):
    resource.prlimit(host.process.pid, resource.RLIMIT_FSIZE, (0, 0))
    yield
    host.kill()
    host.start()


@contextmanager
def rolled_back(host, life, thing, admin):
    """The host starts a disk from before a freeze, or else from before a write. Both are witnessed changes."""
    with killed(host):
        shutil.copytree(host.disk, host.disk + '.kept')
    life.team.await_vaults()
    freezes = hasattr(thing, 'freeze')
    if freezes:
        on_things.freeze(life, thing, admin)
    else:
        on_things.use(life, thing, admin)
    host.kill()
    os.rename(host.disk, host.disk + '.newest')
    os.rename(host.disk + '.kept', host.disk)
    host.start()
    yield
    host.kill()
    shutil.rmtree(host.disk)
    os.rename(host.disk + '.newest', host.disk)
    host.start()
    if freezes:
        life.team.await_vaults()
        on_things.unfreeze(life, thing, admin)


def outage(failure):
    def happen(life, thing, admin):
        host, = victims(life, thing, 1)
        life.team.note(f'vault {host.number} is {failure.__name__}')
        with failure(host, life, thing, admin):
            if thing.state == ACTIVE:
                on_things.use(life, thing, admin)
            life.check('lost', 'ended')
        life.team.await_vaults()
        repair(life, thing, admin)
    return happen


def return_from_outage(life, thing, admin):
    thing.behind = True
    life.team.await_vaults()
    life.check('status')
    repair(life, thing, admin)


def rotate_in_outage(life, thing, admin):
    with killed(*victims(life, thing, 1)):
        on_things.rotate(life, thing, admin)
    return_from_outage(life, thing, admin)


def create_in_outage(life, thing, admin):
    """Makes a second thing of this kind, which lacks a member until the repair."""
    other = type(thing)(life.team, thing.kind, admin, ' '.join(thing.options))
    with killed(*victims(life, thing, 1)):
        on_things.create(life, other, admin)
    life.touched.append(other)
    return_from_outage(life, other, admin)


# ---- Updates, restarts and time

def update(life, _, admin):
    """The command names each host in a file, and this restarts that host with the new build."""
    team = life.team
    build = os.path.abspath(shutil.copy(team.hosts[0].build, team.new_name('vaultd')))
    with open(build, 'ab') as program:
        program.write(b'\0')
    profile = write(build + '.profile', team.does(admin, 'sim', 'measure', '--as', 'vault', '--', build))
    with ThreadPoolExecutor() as pool:
        command = pool.submit(team.must, admin, 'constellation', 'update', '--build', profile, '--wait', '300',
                              '--run', f'touch "{build}-$PLEIAD_ENDPOINT"', *team.quorum(admin))
        while wait_for([command], 0.05).not_done:
            for host in team.hosts:
                if host.build != build and os.path.exists(f'{build}-{host.endpoint}'):
                    host.kill()
                    host.build = build
                    host.start()
        command.result()
    if any(host.build != build for host in team.hosts):
        raise Violation('command', None, 'the update has left out a host')


def restart_agents(life, _, admin):
    for who in AGENTS:
        life.team.restart_agent(who)


def wait(life, _, admin):
    """The power is off for more than a week, after which deleted copies are destroyed and all leases have ended."""
    team = life.team
    for host in team.hosts:
        host.switch_off()
    os.environ['COMPAT_CLOCK_SHIFT'] = str(int(os.environ['COMPAT_CLOCK_SHIFT']) + WEEK_S + 3600)
    for host in team.hosts:
        host.machine = vault_host.start_machine(host.number)
        host.start()
    team.await_vaults()
    restart_agents(life, None, admin)


# ---- Vaults leave

def add_vaults(team, admin, *options):
    """If no vault is left to give this folder the annex, the refusal says where to get it."""
    command = admin, 'constellation', 'add', '--yes', *options, *team.quorum(admin)
    try:
        team.main(*command)
    except Failed as refusal:
        if 'copy the files annex.*.json' not in refusal.text:
            raise
        for folder in 'backups/*', *(team.folder(other) for other in team.admins if other != admin):
            for file in glob.glob(folder + '/annex.*.json'):
                shutil.copy(file, team.folder(admin))
        team.main(*command)


def exchange(life, admin, old, new=None, options=()):
    """Replaces hosts without --force. The successor of a dead host has its address."""
    team = life.team
    new = new or [Host(len(vault_host.hosts) + 1, None if host.process else host.endpoint, host.build,
                       team.folder(admin)) for host in old]
    ids = {endpoint: vault for vault, endpoint in team.endpoints.items()}
    try:
        team.insist(add_vaults, team, admin, *options, *[host.endpoint for host in new],
                    *[word for host in old for word in ('--replace', ids[host.endpoint])])
    except Failed:
        for host in new:
            host.switch_off()
        raise
    for host, successor in zip(old, new):
        host.switch_off()
        team.predecessors[successor] = {ids[host.endpoint], *team.predecessors.get(host, ())}
    team.hosts = [host for host in team.hosts if host not in old] + new
    team.await_vaults()


def finish_exchange(life, admin, count):
    life.model.vaults_left(count)
    if not life.omits:
        repair(life, None, admin)


def replace(life, thing, admin):
    """The host is running, so the product must refuse if anything would be lost."""
    old = victims(life, thing, 1)
    try:
        exchange(life, admin, old)
    except Failed as refusal:
        if 'pleiad key track' in refusal.text:
            advice.track_all(life)
        elif not life.model.missing() or '`pleiad status` advises' not in refusal.text:
            raise
        must_work(life, 'advice', None, advice.follow_status, life)
        life.model.repaired()
        if life.model.missing():
            return
        must_work(life, 'advice', None, exchange, life, admin, old)
    finish_exchange(life, admin, 1)


def destroy(life, admin, hosts):
    for host in hosts:
        life.team.note(f'vault {host.number} is lost')
        host.switch_off()
    exchange(life, admin, hosts)


def lose(count):
    def happen(life, thing, admin):
        destroy(life, admin, victims(life, thing, count))
        finish_exchange(life, admin, count)
    return happen


def repair(life, _, admin):
    """Everybody repairs what they may. Only the last repair must succeed, unless it has to leave a frozen key."""
    team, model = life.team, life.model
    for thing in model.having(ACTIVE):
        if thing.missing or thing.behind:
            team.insist(thing.repair, admin)

    def everybody():
        with suppress(Failed):
            return team.main(admin, 'repair', '--all')
        for who in sorted({thing.repairer() for thing in model.having(ACTIVE)} - {None, admin}):
            team.at(who, 'repair', '--all')
        done = team.at(admin, 'repair', '--all', '--json')
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        left = {line['key'].split('@')[0] for line in lines if line['status'] == 'left'}
        if done.returncode and not (left and left <= {thing.label for thing in model.having(FROZEN, LOST)}):
            raise Failed(done.returncode, said(done))
    team.insist(everybody)
    model.repaired()


# ---- Backups

def back_up(life, _, admin):
    life.team.insist(life.team.main, admin, 'constellation', 'backup', 'backups')
    life.team.must(admin, 'constellation', 'backup', '--rehearse', 'backups')
    note_backup(life)


def note_backup(life):
    life.model.backed_up = {thing: (thing.state, len(thing.results)) for thing in life.model.having(ACTIVE, FROZEN)}


def maintain(life, _, admin):
    """One pass of the maintainer. It backs up new keys, and may leave other changes for an hour."""
    team = life.team
    before = glob.glob('backups/2*')
    team.insist(team.join, 'maintainer', admin)
    team.insist(maintainers_pass, life)
    if set(glob.glob('backups/2*')) - set(before):
        note_backup(life)


def maintainers_pass(life):
    """Like a repair, it must leave frozen and lost keys to people."""
    try:
        life.team.main('maintainer', 'maintain', '--once', '--json', '--backup', 'backups')
    except Failed as failure:
        lines = [json.loads(line) for line in failure.text.splitlines() if line.startswith('{')]
        left = {line['text'].split(':')[0].split('@')[0] for line in lines
                if line['code'] and line['event'] != 'repair'}
        if failure.status != 1 or not left or left - {thing.label for thing in life.model.having(FROZEN, LOST)}:
            raise


def lose_unattended(life, thing, admin):
    """Nobody runs a repair, except of typed keys whose descriptors an application keeps."""
    disturb, life.team.disturb = life.team.disturb, None
    destroy(life, admin, victims(life, thing, 1))
    life.model.vaults_left(1)
    for other in life.model.having(ACTIVE):
        if not other.is_rebuilt:
            life.team.insist(other.repair, admin)
    life.team.disturb = disturb
    maintain(life, None, admin)
    life.model.repaired()


def lose_all(life, _, admin):
    model = life.model
    if not life.omits:
        back_up(life, None, admin)
    destroy(life, admin, life.team.hosts)
    model.awaits_restore = True
    for thing in model.having(ACTIVE, FROZEN):
        thing.state = LOST


def confirm(team, admin):
    """Returns what the second signer has read."""
    request = team.new_name('request')
    team.must(admin, 'constellation', 'confirm', '--out', request)
    team.insist(team.join, team.colleague(admin), admin)  # All addresses may have changed since their last command.
    signing = team.at(team.colleague(admin), 'approval', 'sign', request, '--yes', '--out', request + '.signed')
    if signing.returncode:
        raise Failed(signing.returncode, said(signing))
    team.must(admin, 'team', 'apply', request + '.signed')
    team.must(admin, 'constellation', 'confirm')
    return signing.stderr.partition('further losses')[0]


def restore(life, _, admin):
    team, model = life.team, life.model
    for custodian in life.dice.sample(CUSTODIANS, 2):
        team.insist(team.join, custodian, admin)
        team.insist(team.main, custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    must_work(life, 'lost', None, agents_wait, team)
    shown = confirm(team, admin)
    model.awaits_restore = False
    for thing, (state, saved) in model.backed_up.items():
        thing.state, thing.reshared = state, True
        if not thing.derives:  # A backup has every version that is derived later.
            thing.unsaved += thing.results[saved:]
    report_is_true(life, admin, shown)
    repair(life, None, admin)
