"""Events that happen to the machines, and what the deployment guide does about them."""
import glob
import json
import os
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor, wait as wait_for
from contextlib import contextmanager

import status_advice as advice
from harness import simulator_control as control
import on_things
from harness import vault_host
from checks import agents_wait, lost_shares_are_shown, main_holder, must_work, report_is_true
from history_text import HOLDER
from judge import Lapse, is_excused, is_final
from user_model import ACTIVE, DELETED, FROZEN, LOST, SPOILED, Violation
from harness.reference import CUSTODIANS, Failed, Host, said, write

WEEK_S = 7 * 24 * 3600
EXCHANGES = 'replace', 'lose'


def victims(life, thing, count):
    """Prefers the host in the place that the step names, then the hosts that hold the thing, and then the oldest, which
    hold what has not been repaired."""
    place = main_holder(life).place if life.step.thing == HOLDER else life.step.thing
    holders = [life.team.endpoints.get(vault) for vault in thing.holders()] if thing else []
    hosts = life.dice.sample(life.team.hosts, len(life.team.hosts))
    return sorted(hosts, key=lambda host: (host.place != place, host.endpoint not in holders,
                                           max(host.number, len(hosts))))[:count]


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
    control.arm(f'full-disk on={host.node} for={WEEK_S * 1000}')
    yield
    control.end_faults()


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
    life.model.begun.append(other)
    with killed(*victims(life, thing, 1)):
        on_things.create(life, other, admin)
    life.touched.append(other)
    return_from_outage(life, other, admin)


# ---- Updates, restarts and time

def update(life, _, admin):
    """The command names each host in a file, and this restarts that host with the new build."""
    team = life.team
    build = os.path.abspath(shutil.copy(team.hosts[0].build, team.new_name('pleiad-vaultd')))
    with open(build, 'ab') as program:
        program.write(b'\0')
    profile = write(build + '.profile', team.does(admin, 'sim', 'measure', '--as', 'vault', '--', build))
    life.troubles.changed.append(('each in turn', life.step))
    with ThreadPoolExecutor() as pool:
        command = pool.submit(team.does, admin, 'constellation', 'update', '--build', profile, '--wait', '300',
                              '--run', f'touch "{build}-$PLEIAD_ENDPOINT"', *team.quorum(admin))
        while wait_for([command], 0.25).not_done:
            for host in team.hosts:
                if host.build != build and os.path.exists(f'{build}-{host.endpoint}'):
                    host.kill()
                    host.build = build
                    host.start()
        command.result()
    if any(host.build != build for host in team.hosts):
        raise Violation('status', None, 'the update has left out a host')


def restart_agents(life, _, admin):
    for who in life.team.agent_services:
        life.team.restart_agent(who)


def restart_all(life, _, admin):
    """Every vault starts at once, so none has a witness that already serves."""
    for host in life.team.hosts:
        host.kill()
    for host in life.team.hosts:
        host.start()
    life.team.await_vaults()


def wait(life, _, admin, seconds=WEEK_S + 3600):
    """The power is off for more than a week, after which deleted copies are destroyed and all leases have ended."""
    team = life.team
    for host in team.hosts:
        host.switch_off()
    control.skip(seconds)
    for host in team.hosts:
        host.machine = vault_host.start_machine(host.number)
        host.start()
    team.await_vaults()
    restart_agents(life, None, admin)


# ---- Vaults leave

def add_vaults(team, admin, *options, **more):
    """If no vault is left to give this folder the annex, the refusal says where to get it."""
    command = admin, 'constellation', 'add', '--yes', *options
    try:
        team.change_roster(*command, **more)
    except Failed as refusal:
        if not is_excused(Lapse.NEEDS_ANNEX, failure=refusal):
            raise
        for folder in 'backups/*', *(team.folder(other) for other in team.admins if other != admin):
            for file in glob.glob(folder + '/annex.*.json'):
                shutil.copy(file, team.folder(admin))
        team.change_roster(*command, **more)


def exchange(life, admin, old, new=None, options=(), approving=()):
    """Replaces hosts. The successor of a dead host has its address. After a failure in a crowd, the
    new hosts go on running, since nobody knows how far the change has got."""
    team = life.team
    ids = {endpoint: vault for vault, endpoint in team.endpoints.items()}
    life.troubles.changed += [(host.place, life.step) for host in old]
    new = new or [Host(len(vault_host.hosts) + 1, None if host.process else host.endpoint, host.build,
                       team.folder(admin), team.is_sealed) for host in old]
    for host, successor in zip(old, new):
        successor.place = host.place
        team.predecessors[successor] = {ids[host.endpoint], *team.predecessors.get(host, ())}
    team.exchange = old, new, [ids[host.endpoint] for host in old]
    try:
        add_vaults(team, admin, *options, *[host.endpoint for host in new],
                   *[word for host in old for word in ('--replace', ids[host.endpoint])],
                   at_once=life.omits or len(old) > 1, approving=approving)
    except Failed:
        for host in () if life.is_crowded else new:
            host.switch_off()
        raise
    adopt_successors(life)
    if life.is_crowded:
        team.learn_vaults(admin)
    else:
        team.await_vaults()


def adopt_successors(life):
    team = life.team
    (old, new, _), team.exchange = team.exchange, None
    for host in old:
        host.switch_off()
    team.hosts = [host for host in team.hosts if host not in old] + new


def settle_exchange(life):
    """Finds out whether a failed replacement has taken effect. Returns whether there was one that has."""
    team = life.team
    team.learn_vaults(life.admin())
    if not team.exchange or set(team.exchange[2]) & set(team.endpoints):
        return False
    adopt_successors(life)
    life.model.unfinished = [(step, thing) for step, thing in life.model.unfinished if step.event not in EXCHANGES]
    return True


def resume_exchange(life, admin):
    """The same hosts take part again, unless the failure came only after their exchange."""
    if life.team.exchange and not settle_exchange(life):
        exchange(life, admin, *life.team.exchange[:2])
        finish_exchange(life, admin, 1)


def finish_exchange(life, admin, count):
    life.model.vaults_left(count)
    if not life.omits:
        repair(life, None, admin)


def replace(life, thing, admin):
    """The host is running, so the product must refuse if anything would be lost."""
    if life.is_resuming:
        return resume_exchange(life, admin)
    old = victims(life, thing, 1)
    try:
        exchange(life, admin, old)
    except Failed as refusal:
        if life.is_crowded:
            raise
        life.team.exchange = None
        if is_excused(Lapse.HOST_STAYS, life, failure=refusal):
            return
        if 'pleiad key track' in refusal.text:
            advice.track_all(life)
        elif not life.model.missing() or '`pleiad status` advises' not in refusal.text:
            raise
        must_work('healed', None, advice.follow_status, life)
        life.model.repaired()
        if is_excused(Lapse.HOST_STAYS, life):
            return
        must_work('healed', None, exchange, life, admin, old)
    finish_exchange(life, admin, 1)


def destroy(life, admin, hosts, *options):
    for host in hosts:
        life.team.note(f'vault {host.number} is lost')
        host.switch_off()
    for thing in life.model.begun:
        thing.uses = 0
    if not life.is_crowded:
        lost_shares_are_shown(life, admin)
    exchange(life, admin, hosts, options=options)


def lose(count):
    def happen(life, thing, admin):
        if life.is_resuming:
            return resume_exchange(life, admin)
        destroy(life, admin, victims(life, thing, count))
        finish_exchange(life, admin, count)
    return happen


def unexpected(life, who, command, lines):
    """Of the keys, errors and exit statuses of what a repair has left, those that it should not have."""
    failures = []
    for key, text, code, status in lines:
        thing = next((thing for thing in life.model.begun if thing.label == key.split('@')[0]), None)
        failure = Failed(status, f'{who}: {command}\n{key}: {text} [{code}]', who)
        failures += [] if is_excused(Lapse.LEFT_BY_REPAIR, life, thing, failure) else [failure]
    return sorted(failures, key=is_final, reverse=True)


def repair(life, _, admin):
    """In release 0.2.0, only the user of a secret can repair it."""
    team, model = life.team, life.model
    for thing in model.having(ACTIVE):
        if thing.missing or thing.behind:
            thing.repair(admin)
    for who in sorted({thing.repairer() for thing in model.having(ACTIVE)} - {None, admin}):
        team.at(who, 'repair', '--all')
    done = team.at(admin, 'repair', '--all', '--json')
    lines = [json.loads(line) for line in done.stdout.splitlines() if line.endswith('}')]
    left = [line for line in lines if line['status'] == 'left']
    failures = unexpected(life, admin, 'repair --all',
                          [(line['key'], line['text'], line['error'], line.get('exit_status', done.returncode))
                           for line in left])
    if done.returncode and (failures or not left):
        raise Failed(failures[0].status if left else done.returncode,
                     '\n'.join([f'{admin}: repair --all', *(each.text for each in failures), done.stderr]), admin)
    if not life.is_crowded:
        advice.end_replaced_holds(life, [thing for thing in model.having(ACTIVE) if thing.missing > 1])
        model.repaired()


# ---- Backups

def back_up(life, _, admin):
    life.team.does(admin, 'constellation', 'backup', 'backups')
    life.team.does(admin, 'constellation', 'backup', '--rehearse', 'backups')
    life.model.note_backup()


def maintain(life, _, admin):
    """One pass of the maintainer. It backs up new keys, and may leave other changes for an hour."""
    life.team.join('maintainer', admin)
    with noting_backup(life.model):
        maintainers_pass(life)


@contextmanager
def noting_backup(model):
    before = glob.glob('backups/2*')
    yield
    if set(glob.glob('backups/2*')) - set(before):
        model.note_backup()


def maintainers_pass(life, *options):
    """Like a repair, it must leave lost keys to people."""
    try:
        life.team.does('maintainer', 'maintain', '--once', '--json', *life.team.backup('backups'), *options)
    except Failed as failure:
        lines = [json.loads(line) for line in failure.text.splitlines() if line.startswith('{')]
        left = [(*line['text'].partition(':')[::2], line['code'], failure.status) for line in lines
                if line['code'] and line['event'] != 'repair']
        if failure.status not in (1, 3) or not left or unexpected(life, 'maintainer', 'maintain --once', left):
            raise


def lose_unattended(life, thing, admin):
    """Nobody runs a repair, except of typed keys whose descriptors an application keeps."""
    destroy(life, admin, victims(life, thing, 1))
    life.model.vaults_left(1)
    for other in life.model.having(ACTIVE):
        if not other.is_rebuilt:
            other.repair(admin)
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
    request = team.new_name('roster-request')
    team.does(admin, 'constellation', 'confirm', '--out', request)
    team.join(team.colleague(admin), admin)  # All addresses may have changed since their last command.
    signing = team.at(team.colleague(admin), 'approval', 'sign', request, '--yes', '--out', request + '.signed')
    if signing.returncode:
        raise Failed(signing.returncode, said(signing))
    team.does(admin, 'team', 'apply', request + '.signed')
    team.does(admin, 'constellation', 'confirm')
    return signing.stderr.partition('further losses')[0]


def recover(life, admin):
    """Returns what the second signer of the confirmation has read."""
    team = life.team
    for custodian in life.dice.sample(CUSTODIANS, 2):
        team.join(custodian, admin)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    agents_wait(team)
    return confirm(team, admin)


def restore(life, _, admin):
    team, model = life.team, life.model
    shown = must_work('lost', None, recover, life, admin)
    model.awaits_restore = False
    for thing, saved in model.backups[-1].things.items():
        if thing.state == SPOILED or saved.state == DELETED:
            continue
        thing.state, thing.reshared = saved.state, True
        if not thing.derives:  # A backup has every version that is derived later.
            thing.unsaved += thing.results[len(saved.results):]
            thing.version = 1  # The backup may lack the last rotations.
    report_is_true(life, admin, shown)
    team.follow_restore()
    advice.end_replaced_holds(life, model.having(ACTIVE))
    repair(life, None, admin)
