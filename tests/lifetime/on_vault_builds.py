"""An operator moves its sealed vaults to new builds, which each customer accepts or not. Every event ends by comparing
the vaults and both parties' statuses with the model."""
import glob

import on_hosts
from checks import lack_is_shown, must_refuse, must_work
from harness import vault_host
from harness.customers import next_build
from harness.reference import Failed, Host, read, write
from user_model import ACTIVE, STRANDED, Violation


def secrets(life):
    return life.model.having(ACTIVE, STRANDED)


# ---- Checks

def only_accepted_builds_have_shares(life, thing):
    lines = life.team.at(life.admin(), 'key', 'status', '--key', thing.label).stdout.splitlines()
    shown = {line.split()[1] for line in lines if ' active ' in line}
    for host in life.team.hosts:
        if host.endpoint in shown and host.build not in thing.accepted:
            raise Violation('quorum', thing, f'{host.node} has a share, and its owner has not accepted that build')
    if shown != {host.endpoint for host in thing.hosts}:
        nodes = ', '.join(sorted(host.node for host in thing.hosts)) or 'no vault'
        raise Violation('healed', thing, '\n'.join([f'{nodes} should have its shares:', *lines]))


def verdict_is_true(life, thing, status, name):
    """A wrong verdict changes nothing in the vaults, so the history goes on."""
    item = next((item for item in status['items'] if item['name'] == name), {})
    shown = 'dormant' if item.get('dormant') else item.get('verdict')
    if thing.state == STRANDED:
        invariant, expected = 'lost', 'dormant' if thing.has_recovery_key else 'lost'
    else:
        invariant, expected = 'status', 'ok' if thing.is_whole() else 'degraded'
    if shown != expected:
        life.record(Violation(invariant, thing, f'it is {expected} with {len(thing.hosts)} shares, and the status of '
                                                f'{status["member"]} shows it as {shown}'))


def require_health(status, thing, is_well):
    if (status['status'] == 'ok') != is_well:
        raise Violation('status', thing, f'the status of {status["member"]} is {status["status"]}: {status["advice"]}')


def check(life):
    """The check `lost` follows, and reads each active secret."""
    status = life.team.status(life.admin())
    for thing in secrets(life):
        only_accepted_builds_have_shares(life, thing)
        verdict_is_true(life, thing, status, thing.label)
        folder = thing.returning()
        own = life.team.status(folder)
        verdict_is_true(life, thing, own, thing.name)
        require_health(own, thing, thing.is_whole() and thing.has_answered())
        if thing.state == STRANDED:
            must_refuse('lost', thing, 'it opens with too few shares', thing.attempt, folder)
        elif not thing.is_whole():
            lack_is_shown(status, thing)
    require_health(status, None, all(thing.is_whole() for thing in secrets(life)))


# ---- The operator

def maintain(life):
    """A pass may fail only if it has to leave a secret without some share."""
    for thing in life.model.having(ACTIVE):
        thing.hosts = thing.accepted_hosts()
    try:
        life.team.does('maintainer', 'maintain', '--once', '--json')
    except Failed:
        if all(thing.is_whole() for thing in secrets(life)):
            raise
    check(life)


def announce(life, _, admin):
    team = life.team
    build, profile = next_build(team, team.new_name('build'))
    team.change_roster(admin, 'constellation', 'update', '--build', profile)
    team.announced[build] = profile
    maintain(life)


def is_endangered(thing, old, build):
    """Whether the replacement takes the secret's last spare share, or one that it needs."""
    places = thing.accepted_hosts()
    loses_spare = old in places and build not in thing.accepted and len(places) - 1 <= thing.threshold()
    return loses_spare or len(thing.hosts - {old}) < thing.threshold()


def reconnect(team, admin):
    """A colleague who has run no command while all running vaults moved needs a new invitation."""
    colleague = team.colleague(admin)
    rosters = ''.join(map(read, glob.glob(team.folder(colleague) + '/rosters.*.json')))
    if not any(host.process and f'"{host.endpoint}"' in rosters for host in team.hosts):
        team.does(colleague, 'join', write(team.new_name('invitation'), team.does(admin, 'team', 'invite')))


def move(life, admin, old, *options):
    team = life.team
    reconnect(team, admin)
    new = Host(len(vault_host.hosts) + 1, None if old.process else old.endpoint, team.newest_build(),
               team.folder(admin), sealed=True)
    on_hosts.exchange(life, admin, [old], [new], options, approving=options)


def must_refuse_move(life, admin, old, endangered):
    try:
        move(life, admin, old)
    except Failed as refusal:
        life.team.exchange = None
        if 'CONSTELLATION_MEMBER' not in refusal.text or not all(each.is_named_in(refusal.text) for each in endangered):
            raise
    else:
        raise Violation('lost', endangered[0], f'{old.node} is replaced without --force')


def upgrade(forces, stops_host=False):
    """A host of the newest build replaces one. Its address is new, unless the old host is stopped first."""
    def happen(life, _, admin):
        old, = on_hosts.victims(life, None, 1)
        endangered = [each for each in life.model.having(ACTIVE) if is_endangered(each, old, life.team.newest_build())]
        if stops_host:
            old.switch_off()
        if endangered:
            must_refuse_move(life, admin, old, endangered)
        if forces or not endangered:
            move(life, admin, old, *['--force'] * bool(endangered))
            for thing in secrets(life):
                thing.lose_share(old)
        maintain(life)
    return happen


# ---- A customer

def accept(life, thing, admin):
    """If the maintainer's pass is omitted, the next step meets vaults that may have a share but lack it."""
    thing.accept()
    if not life.omits:
        maintain(life)


def decline(life, thing, admin):
    """The customer reads the status, and is ready to accept only another build."""
    life.team.status(thing.at_home())
    _, other = next_build(life.team, life.team.new_name('other'))
    must_refuse('quorum', thing, 'a build is accepted that its owner has not named',
                life.team.does, thing.user, 'vault-list', 'accept', '--build', other, for_good=True)
    maintain(life)


def revive(life, thing, admin):
    thing.accept()
    must_work('lost', thing, thing.revive)
    maintain(life)
    life.touched.append(thing)
