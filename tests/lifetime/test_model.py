#!/usr/bin/python3
"""Tests the parts of the lifetime test that need no deployment: each rule with a case that it refuses."""
import contextlib
import os
from types import SimpleNamespace
from unittest import mock

os.environ['PLEIAD'] = '/nonexistent'
from harness.reference import Failed, ok, play  # noqa: E402

import approved_things  # noqa: E402
import build_plans  # noqa: E402
import campaign  # noqa: E402
import customer_plans  # noqa: E402
import excuse_cases  # noqa: E402
import judge  # noqa: E402
from harness import simulator_launch as launch  # noqa: E402
import on_disasters  # noqa: E402
import plans  # noqa: E402
import restriction_plans  # noqa: E402
import short_coverage  # noqa: E402
import short_plans  # noqa: E402
import shrinking  # noqa: E402
import undo_coverage  # noqa: E402
import undo_plans  # noqa: E402
import vocabulary  # noqa: E402
import waiting  # noqa: E402
from checks import CHECKS  # noqa: E402
from history_text import CHECKED, CHECKING, Fault, History, Step  # noqa: E402
from life import Life  # noqa: E402
from things import THINGS  # noqa: E402
from user_model import ACTIVE, FROZEN, Standing, Violation  # noqa: E402
from runner import Outcome  # noqa: E402
from versions import Versions  # noqa: E402


def broken(*calls):
    """Returns the invariant that these calls on one path break."""
    path, began = Versions('path'), {}
    try:
        for verb, value, *version in map(str.split, calls):
            if verb == 'offer':
                began[value] = path.begin_write(value)
            elif verb == 'refuse':
                path.refuse(value)
            elif verb == 'miss':
                path.saw_nothing(path.newest)
            else:
                path.saw(int(version[0]), value, began[value] if verb == 'wrote' else path.newest)
    except Violation as violation:
        return violation.invariant


def test_versions():
    for name, invariant, *calls in [
            ('overlapping writes may end in either order', None, 'offer a', 'offer b', 'wrote a 2', 'wrote b 1'),
            ('an unanswered write may take effect later', None, 'offer a', 'offer b', 'wrote b 1', 'read a 2'),
            ('a read goes back', 'order', 'offer a', 'wrote a 1', 'offer b', 'wrote b 2', 'read a 1'),
            ('two writes share a version', 'order', 'offer a', 'offer b', 'wrote a 1', 'wrote b 1'),
            ('a later write gets an earlier version', 'order', 'offer a', 'offer b', 'wrote b 2', 'offer c',
             'wrote c 1'),
            ('a write takes effect twice', 'order', 'offer a', 'offer b', 'read a 1', 'read a 2'),
            ('there are more versions than writes', 'order', 'offer a', 'wrote a 2'),
            ('a refused write is read', 'refusal', 'offer a', 'refuse a', 'read a 1'),
            ('a write that was read is refused', 'refusal', 'offer a', 'read a 1', 'refuse a'),
            ('a value comes from nowhere', 'lost', 'offer a', 'read b 1'),
            ('a written path is absent', 'lost', 'offer a', 'wrote a 1', 'miss -')]:
        ok(f'{name}: {invariant or "allowed"}', broken(*calls) == invariant, broken(*calls))


def test_judge():
    for status, own, vaults, needs_every_vault, invariant in [
            (3, [], 0, False, 'available'), (503, [], 1, False, 'available'), (3, [], 2, False, None),
            (3, ['partition'], 0, False, None), (3, [], 1, True, None), (3, [], 0, True, 'available'),
            (-9, ['kill'], 0, False, None), (0, [], 0, False, 'available'), (1, [], 2, True, 'refusal'),
            (403, ['pause'], 0, False, 'refusal'), (500, [], 4, False, 'refusal'), (1, ['full-disk'], 0, False, None)]:
        call = excuse_cases.call(status=status, faults={'ann': own}, vaults=vaults)
        found = judge.verdict(call.life, needs_every_vault, call.failure)
        ok(f'status {status} with {vaults} faulty vaults, {own or "no own fault"}, '
           f'needing every vault {needs_every_vault}: {invariant or "allowed"}',
           (found and found.invariant) == invariant)


def test_standing():
    for changes, is_listed in [('', False), ('promoting', True), ('promoting:fails', None),
                               ('promoting retiring', False), ('promoting retiring:fails', None),
                               ('promoting:fails retiring', False), ('promoting retiring promoting', True),
                               ('promoting retiring retiring:fails', False),
                               ('promoting retiring:fails retiring promoting', None)]:
        standing = Standing()
        for change in changes.split():
            with contextlib.suppress(Failed), getattr(standing, change.removesuffix(':fails'))():
                if change.endswith(':fails'):
                    raise Failed(3, '')
        ok(f'after "{changes}", a build is listed: {is_listed}',
           standing.is_listed is is_listed and (standing.mark() == standing.mark()) == (is_listed is not None))


def test_text():
    histories = [plan.drawn(seed) for plan in (short_plans, plans, build_plans, customer_plans, undo_plans)
                 for seed in range(200)]
    histories += plans.tours()
    ok('every planned history is read back from its text',
       all(str(History.parse(str(history), '', vocabulary.check_step)) == str(history) for history in histories))
    text = 'seed 3\nann +0.5 freeze:disk:ben\n    kill on=ben nth=2 at=send:*\n'
    saved = '\ufeff# a comment\r\n' + text.replace('\n', ' \r\n').replace('    ', '\t')
    ok('a file from Windows gives the same history',
       History.parse(saved) == History.parse(text))
    for wrong in 'seed x', 'maintainer soon', 'ann', 'ann a:b:c:d', 'kill on=ann', 'ann use:disk\nkill for=3', \
            'checked use:disk\nkill on=ann', 'ann kreate:disk', 'ann create:disc', 'ann create:disk:anne', \
            'ann rotate:disk', 'ann use:disk\nkill on=vault2', 'ann use:disk\nkill on=ann fur=3', \
            'ann use:disk\nkil on=ann', 'ann use:disk\nkill on=ann for=3s', 'cy retire-build:disk', \
            'old use-as:listed-key:ann', 'old create-as:disk:shop-v1':
        try:
            History.parse(wrong, 'file', vocabulary.check_step)
            message = ''
        except ValueError as error:
            message = str(error)
        last_line = len(wrong.splitlines())
        ok(f'{wrong!r} is refused with its place', message.startswith(f'file, line {last_line}:'), message)


def test_drawing():
    pairs = len(THINGS) * len(restriction_plans.OUTAGES)
    outages = [restriction_plans.main_kind(seed) for seed in range(1, pairs + 1)]
    ok('the first six seeds of --restrictions have every outage', set(outages[:6]) == set(restriction_plans.OUTAGES))
    ok('and the first seeds give each kind of thing each outage once',
       len({(seed % len(THINGS), outage) for seed, outage in enumerate(outages, 1)}) == pairs)
    ok('the settings `checks all` and `checks undo` have every check',
       {*CHECKING['all'].invariants, *CHECKING['undo'].invariants} == set(CHECKS))


def run_campaign(is_search, *histories):
    """Each history is the invariants that it breaks, or None if its test does not run to its end.
    Returns whether the campaign passes, and its comments."""
    def outcome(number, invariants):
        violations = [{'invariant': name, 'step': 'use:disk', 'past': [], 'text': '', 'time': 1}
                      for name in invariants or ()]
        report = {'violations': violations, 'calls': {}, 'fired': [], 'seconds': 1, 'is_cut_short': bool(violations)}
        return Outcome(History(name=f'seed {number}'), None if invariants is None else report,
                       launch.Run(0, '', '', [], 1))
    options, results, lines = SimpleNamespace(search=is_search, timeline=False, shrink=0), [], []
    with mock.patch.multiple(campaign, ok=lambda name, is_good, *details: results.append(is_good),
                             comment=lambda *more: lines.extend(more)):
        run = campaign.Campaign(None, options, ['lifetime.py'])
        for number, invariants in enumerate(histories, 1):
            run.report(outcome(number, invariants), ['--seeds', str(number)])
        run.sum_up()
    return all(results), '\n'.join(lines)


def test_search():
    for invariant in 'lost', 'order', 'ended', 'quorum', 'log', 'forked', 'crash':
        ok(f'one failure of {invariant} fails a search', not run_campaign(True, [], [invariant], [])[0])
    for invariant in 'refusal', 'status', 'available', 'healed':
        passes, said = run_campaign(True, [], [invariant, invariant], [], [])
        ok(f'a search passes despite {invariant}, and gives its rate and its replay',
           passes and f'1 of 4 histories (25.0%) broke the invariant "{invariant}"' in said and
           'Replay it: lifetime.py --seeds 2 --timeline' in said and 'after such a fault: seed 2' in said, said)
        ok(f'{invariant} fails any other run', not run_campaign(False, [], [invariant])[0])
    ok('a lesser failure excuses no loss in the same history', not run_campaign(True, ['healed', 'lost'])[0])
    ok('a history that does not run to its end fails a search', not run_campaign(True, [], None)[0])


def test_spoiling():
    """The stand-in for a key no longer opens its ciphertext, or still does."""
    class Key(THINGS['replicated-key'][0]):
        def verify(self, result):
            if not result:
                raise Failed(1, 'it does not open')

    def with_key(opens):
        """The history itself does not ask for the check `lost`."""
        life = Life(SimpleNamespace(new_name=str, admins=['ann']), [], 1)
        key = Key(life.team, 'key', 'ann')
        key.results.append(opens)
        life.model.things, life.model.begun = [key], [key]
        return life, key

    def refuse(*_):
        raise Failed(1, 'the vaults refuse')

    for opens, expected in (False, ['status', 'lost']), (True, ['status']):
        life, key = with_key(opens)
        life.spoil(Violation('status', key, 'it is shown as degraded'))
        found = [each['invariant'] for each in life.violations]
        ok(f'a key is checked for a loss before a wrong status spoils it: {expected}',
           found == expected and key.state != ACTIVE and life.is_cut_short() == opens, found)

        life, key = with_key(opens)
        key.state, key.freeze, key.unfreeze = FROZEN, str, str
        life.spoil(Violation('status', key, 'it is shown as degraded'))
        life.finish()
        found = [each['invariant'] for each in life.violations]
        ok(f'a frozen key is checked at the end: {expected}', found == expected, found)

        life, key = with_key(opens)
        life.begin(Step(CHECKED, 'replace'))
        life.happen(SimpleNamespace(happen=refuse, needs=None, is_shared=False))
        found = [each['invariant'] for each in life.violations]
        ok(f'a key is checked after a change of the team has failed: {found}', found == ['refusal', *expected[1:]])

    life, _ = with_key(True)
    with mock.patch.object(on_disasters, 'Restore', lambda *_: SimpleNamespace(lead=refuse)):
        life.happen(SimpleNamespace(happen=on_disasters.lead_restore(False), needs=None, is_shared=False))
    ok('a restore that fails is a loss', [each['invariant'] for each in life.violations] == ['lost'], life.violations)


def test_presenting():
    """The second command begins and ends while the first one runs."""
    for answers, is_allowed in ((True, False), True), ((False, True), True), ((False, False), False):
        waiting_answers = list(answers)

        def sign(options):
            is_signed = waiting_answers.pop()
            if waiting_answers:
                approved_things.present(None, key, 'ann')
            if not is_signed:
                raise Failed(1, 'the approval is spent')

        key = SimpleNamespace(approval=approved_things.Approval(()), sign=sign, results=[1],
                              check_signature=lambda *_: None)
        try:
            approved_things.present(None, key, 'ann')
            has_passed = True
        except Failed:
            has_passed = False
        ok(f'rival presentations that sign {answers} are allowed: {is_allowed}', has_passed == is_allowed)


def test_waiting():
    row = waiting.Row('name', 'refusal', 'create:.*', 'replace|lose kill:caller', r'\[CODE\]', '')
    violation = {'invariant': 'refusal', 'step': 'create:disk', 'past': ['lose', 'kill:caller'], 'text': 'a [CODE]'}
    ok('a row explains its own fault', row.explains(violation))
    for field, value in {'invariant': 'lost', 'step': 'use:disk', 'past': ['lose'], 'text': 'a [OTHER]'}.items():
        ok(f'and no fault with another {field}', not row.explains({**violation, field: value}))


def test_shrinking():
    """The stand-in for the simulator fails whenever two of the faults are there."""
    history = next(each for each in map(plans.drawn, range(100)) if sum(len(step.faults) for step in each.steps) > 12)
    faults = [fault for step in history.steps for fault in step.faults]
    violation = {'invariant': 'lost', 'step': 'use:disk', 'text': '[CODE]', 'time': 9}

    def run(smaller):
        left = [fault for step in smaller.steps for fault in step.faults]
        report = {'violations': [violation] * (faults[2] in left and faults[9] in left), 'fired': list(map(str, left)),
                  'began': []}
        return Outcome(smaller, report, launch.Run(0, '', '', [], 1))
    small = history.only(shrinking.Shrinker(SimpleNamespace(run=run), run(history), violation).shrink())
    ok('shrinking leaves the two faults that matter, and their steps',
       [fault for step in small.steps for fault in step.faults] == [faults[2], faults[9]] and
       all(step.faults for step in small.steps), small)

    fault, route = Fault.parse('kill on=ann nth=3 at=send:*'), 'send:vault-2:POST:/v1/keys/%s/activate'
    trace = [launch.Line(0, 'ann', '', *line) for line in [
        ('point', route % ('0' * 32)), ('armed', str(fault)), ('point', route % ('1' * 32)), ('point', 'send:vault-2:'),
        ('point', route % ('2' * 32)), ('fault', f'{fault} ({route % ("2" * 32)})')]]
    named = str(shrinking.named(fault, trace))
    ok('a fault gets the name of its point', named == f'kill on=ann nth=2 at={route % "*"} when=ann', named)


TESTS = (test_versions, test_judge, excuse_cases.test_rows, test_standing, test_text, test_drawing,
         short_coverage.test_windows, short_coverage.test_rotations, test_search, test_spoiling, test_presenting,
         test_waiting, test_shrinking, undo_coverage.test_table, undo_coverage.test_windows)
play(lambda: [test() for test in TESTS], lambda: None)
