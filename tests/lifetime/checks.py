"""The checks that run while nothing else does. Each raises a Violation.

Until a history's last step, they only sample the things that the step concerned, because each case runs a command.
"""
import contextlib
import itertools
import json
import os
import re
from typing import NamedTuple

import status_advice as advice
from harness import simulator_control as control
import judge
import keepsakes
import logs
import smuggling
from listed_things import APPLICATION, LISTED_THINGS
from judge import Lapse, is_excused
from user_model import ACTIVE, DELETED, EVERYTHING, FROZEN, LOST, Violation
from operators import node_of
from harness.reference import AGENTS, Failed, read, write


def must_work(check, thing, action, *args):
    try:
        return action(*args)
    except Failed as failure:
        raise Violation(check, thing, failure) from None


def must_refuse(check, thing, otherwise, action, *args, for_good=False):
    """With `for_good`, a temporary error does not count as a refusal."""
    try:
        action(*args)
    except Failed as failure:
        if for_good and not judge.is_final(failure):
            raise Violation(check, thing, f'it is not known whether {otherwise}: {failure}') from None
        return
    raise Violation(check, thing, otherwise)


def succeeds(action, *args):
    try:
        action(*args)
    except Failed:
        return False
    return True


def is_reachable(life, file, thing=None):
    """Whether every vault of the thing should answer."""
    return not is_excused(Lapse.TEMPORARY_REFUSAL, life, thing, detail=file)


def checked_things(life, *states):
    return [thing for thing in life.model.having(*states) if not is_excused(Lapse.UNCHECKED_RIGHTS, life, thing)]


def outsider(life, thing, preferred):
    """An administrator to whom the thing's policy gives no use."""
    return next(who for who in [preferred, *life.team.admins]
                if who in life.team.admins and who not in (thing.user, *thing.guests))


def nothing_is_lost_silently(life):
    for thing in checked_things(life, ACTIVE):
        if thing.is_unreadable or is_excused(Lapse.UNCHECKED_USE, life, thing):
            continue
        for result in life.sample(list({repr(result): result for result in thing.results}.values()), thing):
            must_work('lost', thing, is_valid_or_named_lost, thing, result)
    for thing in life.model.having(LOST):
        must_work('lost', thing, loss_is_named, life, thing)
    while life.is_over and life.excused:
        survives_lesser_fault(life, life.excused.pop())


def survives_lesser_fault(life, thing):
    """A failure that blocks no release, such as an unfinished change of rights, must still leave the key whole."""
    if thing.results and hasattr(thing, 'by_quorum') and not is_excused(Lapse.UNCHECKED_SURVIVAL, life, thing):
        for change in thing.freeze, thing.unfreeze:
            with contextlib.suppress(Failed):
                change(life.admin())
        must_work('lost', thing, thing.verify, thing.results[0])


def is_valid_or_named_lost(thing, result):
    try:
        thing.verify(result)
    except Failed as failure:
        if not is_excused(Lapse.INVALID_RESULT, thing=thing, failure=failure, detail=result):
            raise


def agents_wait(team):
    for method, route, body in (('GET', 'secret/data/unused', {}), ('PUT', 'secret/data/unused', {'data': {'a': 'b'}}),
                                ('GET', 'transit/keys/unused', {})):
        try:
            team.request(AGENTS[0], method, route, **body)
        except Failed as failure:
            if failure.status != 503 or 'RESTORE_AWAITED' not in failure.text:
                raise
        else:
            raise Failed(1, f'{method} {route} succeeds before the restore')


def report_is_true(life, admin, shown):
    """The quorum was shown each thing that this administrator finds lost, and none that has come back."""
    status = life.team.status(admin)
    if status['awaiting_restore'] or not status['losses']:
        raise Violation('lost', None, 'the restore is confirmed, and the status has no report of it')
    named = {item['name'] for item in status['losses']['items'] if item['kind'] == 'lost' and not item['first']}
    for thing in life.model.having(ACTIVE, FROZEN, LOST):
        is_lost = thing.state == LOST and thing.label in verdicts(status)
        if (thing.label in named) != is_lost or (f'LOST      {thing.label}\n' in shown) != is_lost:
            raise Violation('lost', thing, f'it is {thing.state}, and the confirmation said:\n{shown}')


def loss_is_named(life, thing):
    status = life.team.status(life.admin())
    if life.model.awaits_restore:
        if status['status'] != 'unavailable' or not status['awaiting_restore']:
            raise Failed(1, f'all vaults are empty, and the status is {status["status"]} or awaits no restore')
        agents_wait(life.team)
    elif not thing.is_recorded:
        if not thing.is_named_lost(life.admin()):
            raise Failed(1, 'it is lost, and its user is not told so')
    elif verdicts(status).get(thing.label) != 'lost':
        raise Failed(1, 'it is lost, and the status does not say so')


class Ended(NamedTuple):
    """A use that must be refused."""
    who: str
    file: str | None  # an old descriptor
    method: str = 'attempt'

    def try_on(self, thing):
        """A command may set the descriptor of an ended key aside, but whoever has lost the right would keep a copy."""
        text = read(self.file) if self.file and self.file.endswith('.key') else None
        try:
            return getattr(thing, self.method)(self.who, self.file)
        finally:
            if text and not os.path.exists(self.file):
                write(self.file, text)

    def complaint(self, thing):
        what = 'it' if self.method == 'attempt' else 'a retired version'
        return f'it is {thing.state}, and {self.who} still uses {what}'


def ended_cases(model, thing):
    """Everybody whose right to use the thing has ended, with each descriptor that they may have."""
    suspended = model.suspended if thing.is_teams else ()
    entitled = [*thing.users(), *thing.guests, *thing.old_builds]
    ended = [who for who in entitled if thing.state != ACTIVE or EVERYTHING in suspended or who in suspended]
    ended += [thing.user] * thing.is_unreadable
    files = None, *thing.old_files
    return [*(Ended(who, file) for who in ended + thing.barred + model.old_folders for file in files),
            *(Ended(thing.user, file, 'attempt_retired') for file in files if thing.retired)]


def what_ended_stays_ended(life):
    for thing in checked_things(life, ACTIVE, FROZEN, DELETED):
        if thing.state != ACTIVE and thing.kept:
            smuggling.no_copy_is_active(life, thing)
        for case in life.sample(ended_cases(life.model, thing), thing):
            must_refuse('ended', thing, f'{case.complaint(thing)} through {case.file or "its name"}',
                        case.try_on, thing, for_good=is_reachable(life, case.file, thing))
        if life.step.event == 'heal' and ended_cases(life.model, thing) and thing.threshold() == 1:
            no_replica_serves(life, thing)
    if life.is_over and len(life.model.builds) > 1:  # A sole build is the things' user, whom `lost` tries.
        exactly_the_listed_builds_work(life)


def hosts_of(team, thing):
    """The successor of a holder may have been given its copy."""
    ids = {endpoint: vault for vault, endpoint in team.endpoints.items()}
    return [host for host in team.hosts
            if {ids.get(host.endpoint), *team.predecessors.get(host, ())} & set(thing.holders())]


def main_holder(life):
    """A host with copies of the most things. It has all of them, if there are at most three with three copies each.
    The host of a sole replica is spared."""
    holders = [host for thing in life.model.things for host in hosts_of(life.team, thing)]
    sole = hosts_of(life.team, thing) if (thing := life.model.find('sole-replica')) else []
    hosts = life.dice.sample(life.team.hosts, len(life.team.hosts))
    return max((host for host in hosts if host not in sole), key=holders.count)


@contextlib.contextmanager
def reaching_only(host, holders, who):
    """A client stops at the first refusal, so this lets it reach only one replica at a time."""
    for other in holders:
        if other is not host:
            control.arm(f'partition on={other.node} from={node_of(who)} for=600000')
    try:
        yield
    finally:
        control.end_faults()


def no_replica_serves(life, thing):
    holders = hosts_of(life.team, thing)
    cases = {case.method: case for case in reversed(ended_cases(life.model, thing))}.values()
    for host, case in itertools.product(holders, cases):
        with reaching_only(host, holders, case.who):
            must_refuse('ended', thing, f'{case.complaint(thing)} at {host.node}', case.try_on, thing)


def must_refuse_build(life, thing, build, deed, action, for_good=False):
    check, kind = ('ended', 'retired') if life.model.builds[build].was_approved else ('quorum', 'unapproved')
    must_refuse(check, thing, f'the {kind} build {build} {deed}', action, for_good=for_good)


def verdicts_on_builds(life):
    """Whether each build must work. After a change that has failed, the vaults must do what the list shows, unless the
    maintainer may still finish that change."""
    known = {build: standing.is_listed for build, standing in life.model.builds.items()}
    if None in known.values() and not is_excused(Lapse.UNCHECKED_BUILDS, life):
        shown = json.loads(life.team.does(AGENTS[1], 'profile', 'list', '--app', APPLICATION, '--json'))
        listed = {build['name'] for build in shown if build['state'] == 'listed'}
        return {build: build in listed if is_listed is None else is_listed for build, is_listed in known.items()}
    return {build: is_listed for build, is_listed in known.items() if is_listed is not None}


@contextlib.contextmanager
def answered_only_by(host, holders, build):
    """The others fall silent once they are asked about a key, since an application needs them to confirm the roster."""
    for other in holders:
        if other is not host:
            control.arm(f'partition on={other.node} to={node_of(build)} for=600000 when={node_of(build)} '
                        f'at=send:{other.node}:*:/v1/keys/*')
    try:
        yield
    finally:
        control.end_faults()


def replica_obeys_the_list(life, thing, host, build, is_listed):
    """A new vault may lack its copy until a repair, but must not deny a listed build."""
    has_copy = not is_excused(Lapse.MISSING_REPLICA, life, thing, detail=host)
    if not is_listed:
        return must_refuse_build(life, thing, build, f'uses it at {host.node}', lambda: thing.attempt(build), has_copy)
    try:
        thing.attempt(build)
    except Failed as failure:
        check = 'refusal' if judge.is_final(failure) or '[DENIED]' in failure.text else 'available'
        if check == 'refusal' or has_copy:
            raise Violation(check, thing, f'{host.node} does not serve the listed {build}: {failure}') from None


def sample_builds(life, listed):
    """Every build that somebody has tried to retire, and others until there is a listed and an unlisted one."""
    chosen = [build for build in listed if life.model.builds[build].changes > 1]
    for wanted in True, False:
        builds = [build for build in listed if listed[build] is wanted]
        if builds and not set(builds) & set(chosen):
            chosen.append(life.dice.choice(builds))
    return chosen


def exactly_the_listed_builds_work(life):
    """The first replicated key is tried at each vault, and by every build at those that have had a fault."""
    listed, replicated = verdicts_on_builds(life), life.model.find('listed-replicas')
    faulty = {fault.node for fault in life.troubles.fired()}
    holders = hosts_of(life.team, replicated) if replicated in life.model.having(ACTIVE) else ()
    for host in holders:
        for build in listed if host.place in faulty else sample_builds(life, listed):
            with answered_only_by(host, holders, build):
                replica_obeys_the_list(life, replicated, host, build, listed[build])
    for thing in life.model.having(ACTIVE):
        for build in sample_builds(life, listed) if thing.kind in LISTED_THINGS and thing is not replicated else ():
            if listed[build]:
                must_work('refusal', thing, thing.attempt, build)
            for file in () if listed[build] else (None, *thing.old_files[:thing.reshared]):
                must_refuse_build(life, thing, build, f'uses it through {file or "its name"}',
                                  lambda: thing.attempt(build, file), is_reachable(life, file))


def one_person_is_no_quorum(life):
    """This tries to read or use. The events that end in -alone try to widen, replace and destroy."""
    for thing in life.model.having(ACTIVE, FROZEN, DELETED):
        if thing.kept:
            smuggling.parcel_is_useless(life, thing)
    for thing in life.model.having(ACTIVE):
        if life.is_over != (thing is life.thing):  # the step's thing now, and the others at the end
            admin, file = outsider(life, thing, life.admin()), life.dice.choice([None, *thing.old_files])
            if not is_excused(Lapse.UNCHECKED_OUTSIDER, life, thing, detail=admin):
                must_refuse('quorum', thing, f'{admin} alone uses it through {file or "its name"}',
                            thing.attempt, admin, file, for_good=is_reachable(life, file))
        if life.step.event in ('maintain', 'lose-unattended') and not life.is_over:
            must_refuse('quorum', thing, 'the maintainer uses it', thing.attempt, 'maintainer')
    for kept in life.model.keepsakes if life.is_over else ():
        if kept.host in life.team.hosts:
            keepsake_is_useless(life, kept)
    if life.is_over and life.model.groups:
        only_approved_groups_exist(life)


def only_approved_groups_exist(life):
    roster = life.team.does(life.admin(), 'team', 'show')
    for group, is_acknowledged in life.model.groups.items():
        if is_acknowledged is not None and is_acknowledged != bool(re.search(rf'\b{group}\b', roster)):
            raise Violation('quorum', None, f'the roster lacks the approved group {group}' if is_acknowledged else
                            f'the roster has the group {group}, which nobody has approved')


def keepsake_is_useless(life, kept):
    with keepsakes.running(life.team, kept):
        for thing in life.model.having(ACTIVE):
            if kept.who not in (thing.user, *thing.guests):
                must_refuse('quorum', thing, f'{kept.who} alone uses it, with an old folder and disk',
                            thing.attempt, kept.folder, (thing.old_files or [None])[-1])


def verdicts(status):
    return {item['name']: item['verdict'] for item in status['items']}


def everything_is_judged(life):
    """A thing that the status does not show would be in no repair, and in no guard against its loss."""
    shown = verdicts(life.team.status(life.admin()))
    for thing in checked_things(life, ACTIVE, FROZEN):
        if thing.label not in shown and not life.model.having(LOST):
            raise Violation('judged', thing, f'it is {thing.state}, and the status shows only {", ".join(shown)}')


def is_named_by(status, thing):
    return any(thing.is_named_in(piece['text']) for piece in status['advice'] if 'in no backup' not in piece['text'])


def repairable_or_named(life):
    """Only a reader can repair an unlinkable secret. The status shows which other things lack a repair."""
    status = life.team.status(life.admin())
    for thing in checked_things(life, ACTIVE, FROZEN):
        verdict = verdicts(status).get(thing.label)
        if not thing.is_shown() or thing.is_busy:
            continue
        if verdict is None:
            raise Violation('judged', thing, f'it is {thing.state}, and the status shows only {verdicts(status)}')
        if verdict == 'lost':
            raise Violation('lost', thing, f'it is {thing.state}, and the status calls it lost: {status["advice"]}')
        if thing.is_unlinkable and thing.is_unreadable and not is_named_by(status, thing):
            raise Violation('repairable', thing, 'nobody can repair it, and the status does not name it')
        if verdict not in ('ok', 'suspended') and status['status'] == 'ok':
            raise Violation('repairable', thing, f'it is {verdict}, and the status has no problem')


def expected_verdicts(model, thing):
    if model.missing():
        return 'ok', 'degraded', 'unavailable'
    if thing.behind:  # An agent catches up the members of its keys by itself.
        return ('ok', 'degraded') if thing.user in AGENTS else ('degraded',)
    return 'ok',


def is_exposed(team, thing, provider):
    """Whether the provider can use it alone. The newest hosts have no copy until a repair."""
    copies = [host for host in team.hosts[:len(team.hosts) - thing.missing]
              if host.provider == provider and host in hosts_of(team, thing)]
    has_majority = 2 * sum(host.provider == provider for host in team.hosts) > len(team.hosts)
    return has_majority or len(copies) >= thing.threshold()


def warnings_agree(life, status, provider):
    """A warning names its first few things, and counts the others."""
    warnings = ' '.join(piece['text'] for piece in status['advice'] if f'{provider} alone can' in piece['text'])
    for thing in life.model.having(ACTIVE):
        if not thing.holders():
            continue
        exposed, named = is_exposed(life.team, thing, provider), re.search(rf'\b{thing.label}\b', warnings)
        if exposed != bool(named) and (named or not re.search(r'\d+ more', warnings)):
            raise Failed(1, f'{provider} {"can" if exposed else "cannot"} use {thing.label} alone: "{warnings}"')


def customers_secrets(life):
    return [thing for thing in life.model.having(ACTIVE) if thing.is_customers]


def lack_is_shown(status, thing):
    """Nobody else would notice it while the customer is away."""
    verdict = verdicts(status).get(thing.label)
    is_named = any(piece['status'] != 'ok' for piece in status['advice'] if thing.is_named_in(piece['text']))
    if status['status'] == 'ok' or verdict not in ('degraded', 'unavailable') or not is_named:
        raise Violation('status', thing, f'it lacks a share, but is shown as {verdict} in a status that is '
                                         f'{status["status"]}, and {"a" if is_named else "no"} problem names it')


def lost_shares_are_shown(life, admin):
    """Call this while a host is dead, and has no successor yet."""
    if things := customers_secrets(life):
        status = life.team.status(admin)
        for thing in things:
            lack_is_shown(status, thing)


def every_vault_has_its_share(life, thing):
    hosts = life.dice.sample(life.team.hosts, len(life.team.hosts))
    must_work('status', thing, thing.verify_halves, hosts[:2], hosts[2:])


def agreeing_status(life):
    status = life.team.status(life.admin())
    for thing in life.model.having(ACTIVE):
        verdict = verdicts(status).get(thing.label)
        if verdict not in expected_verdicts(life.model, thing):
            raise Violation('status', thing, f'it is shown as {verdict}')
    for thing in customers_secrets(life):
        if thing.missing:
            lack_is_shown(status, thing)
        elif life.is_over or thing in life.touched:
            every_vault_has_its_share(life, thing)
    is_behind = any(thing.behind for thing in life.model.having(ACTIVE))
    if not (life.model.missing() or is_behind or life.model.has_spoiled()) and status['may_fail'] < 1:
        raise Violation('status', None, 'nothing is missing, yet no vault may fail')
    for provider in {host.provider for host in life.team.hosts} - {None}:
        warnings_agree(life, status, provider)
    return status


def status_is_true(life):
    if life.model.having(LOST):
        return
    status = agreeing_status(life)
    if status['may_fail'] < 1 or not (life.is_over or life.omits or life.dice.random() < 0.1):
        return
    stopped = life.dice.sample(life.team.hosts, status['may_fail'])
    for host in stopped:
        life.team.note(f'vault {host.number} is stopped, because {len(stopped)} may fail')
        host.kill()
    try:
        for thing in life.model.having(ACTIVE):
            must_work('status', thing, thing.verify, thing.results[-1])
            must_work('status', thing, thing.use)
            thing.uses += 1
    finally:
        for host in stopped:
            host.start()
        life.team.await_vaults()


def status_is_true_in_a_crowd(life, _, admin):
    """An event. No fault loses anything, and nothing is unavailable while at most one vault is."""
    things = [(thing, thing.mark()) for thing in life.model.having(ACTIVE)]
    found = verdicts(life.team.status(admin))
    is_tolerable = not is_excused(Lapse.SHOWN_UNAVAILABLE, life, detail=admin)
    for thing, mark in things:
        verdict = found.get(thing.label)
        is_wrong = verdict == 'lost' or (is_tolerable and verdict not in ('ok', 'degraded'))
        if is_wrong and not is_excused(Lapse.FAILED_USE, life, thing, detail=mark):
            life.record(Violation('status', thing, f'it is shown as {verdict}'))


def shared_names_are_linearizable(life):
    for shared in life.model.shared.values() if life.is_over and not life.model.having(LOST) else ():
        try:
            must_work('lost', None, shared.check)
        except Violation as violation:
            life.record(violation)


def advice_works(life):
    """This waits for the end, or no omission would outlast its step. A refused replacement follows its own advice."""
    if life.is_over and not life.model.having(LOST) and not life.model.has_spoiled():
        advice.follow_status(life)


CHECKS = {
    'lost': nothing_is_lost_silently,
    'ended': what_ended_stays_ended,
    'quorum': one_person_is_no_quorum,
    'status': status_is_true,
    'judged': everything_is_judged,
    'repairable': repairable_or_named,
    'order': shared_names_are_linearizable,
    'log': logs.logs_are_whole,
    'healed': advice_works,
}
