"""Runs many histories, reports each as a test, and explains the first failures."""
import shlex
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import shrinking
import timeline
import waiting
from harness.reference import ok, skip
from judge import Lapse, is_excused
from user_model import SAFETY


def comment(*lines):
    for line in lines:
        print('#', str(line).rstrip().replace('\n', '\n# '), flush=True)


def violations_of(outcome):
    return [each for each in outcome.report['violations']
            if not is_excused(Lapse.ANY_VIOLATION, detail=(outcome.history.clients, each['invariant']))]


class Campaign:
    def __init__(self, runner, options, program):
        """`program` is the beginning of a command that replays a history."""
        self.runner, self.options, self.program = runner, options, program
        self.outcomes, self.known, self.explained = [], Counter(), []
        self.broken = Counter()  # for each invariant, the histories that have broken it in a way that is not known

    def run(self, cases):
        """Each case is a history, and the words that select it on the command line."""
        def work(numbered):
            number, (history, _) = numbered
            is_repeated = self.options.repeat and number % self.options.repeat == 0
            return self.runner.run_once(history), is_repeated and self.runner.run_once(history, 'again')

        with ThreadPoolExecutor(self.options.jobs) as pool:
            try:
                for (outcome, again), (_, words) in zip(pool.map(work, enumerate(cases)), cases):
                    self.report(outcome, words)
                    if again:
                        ok(f'{outcome.history.name} replays with the trace {outcome.run.hash}',
                           (again.run.hash, again.report) == (outcome.run.hash, outcome.report),
                           'its replay differs; see "How it works" in tests/simulation/README.md')
            finally:
                pool.shutdown(cancel_futures=True)

    def replay(self, *words):
        return shlex.join([*self.program, *words, '--timeline'])

    def report(self, outcome, words):
        name = outcome.history.name
        if self.options.timeline:
            comment(outcome.history, *timeline.whole(outcome.run.trace), f'Its trace is {outcome.run.hash}.')
        if not outcome.report:
            ok(f'{name}: the test runs to its end', False, outcome.run.output, 'Replay it: ' + self.replay(*words))
            return
        self.outcomes.append(outcome)
        found, calls = violations_of(outcome), Counter(outcome.report['calls'])
        rows = list(dict.fromkeys(row.name for row in map(waiting.row_of, found) if row))
        new = [each for each in found if not waiting.row_of(each)]
        blocking = [each for each in new if each['invariant'] in SAFETY or not self.options.search]
        self.known.update(rows)
        self.broken.update({each['invariant'] for each in new})
        ok(f'{name}: {calls.total()} calls, of which {calls["failed"]} failed or were refused; '
           f'{len(outcome.report["fired"])} faults' + f'; known: {", ".join(rows)}' * bool(rows), not blocking)
        for each in new:
            comment(f'At {each["time"]:.3f} s, {each["step"]} breaks the invariant "{each["invariant"]}":',
                    each['text'][-2000:], 'Its past: ' + ' '.join(each['past']))
        if new:
            comment('Replay it: ' + self.replay(*words))
            self.explain(outcome, (blocking or new)[0], words)

    def explain(self, outcome, violation, words):
        if len(self.explained) >= self.options.shrink or shrinking.signature(violation) in self.explained:
            return
        self.explained.append(shrinking.signature(violation))
        comment(f'Shrinking it takes up to {shrinking.BUDGET_S} s of processor time; --shrink 0 leaves that out.')
        shrinker = shrinking.Shrinker(self.runner, outcome, violation)
        kept = shrinker.shrink()
        scenario, small = shrinking.with_named_points(self.runner, outcome.history.only(kept))
        if len(kept) < len(shrinker.parts) and '--only' not in words:
            comment(f'After {shrinker.runs} runs, {len(kept)} of its {len(shrinker.parts)} steps and faults are left. '
                    'Replay those: ' + self.replay(*words, '--only', ','.join(map(str, kept))))
        comment('To keep it, save these lines in tests/lifetime/scenarios/:', '', scenario, '',
                *timeline.before(small.run.trace, shrinking.same(small, violation)['time']))

    def require_faults(self, kinds):
        effects = sum((Counter(outcome.report['effects']) for outcome in self.outcomes), Counter())
        missing = [kind for kind in kinds if not effects[kind]]
        ok('each kind of fault has had an effect: ' + ', '.join(kinds), not missing, 'not ' + ', '.join(missing))

    def require_tolerance(self):
        count = sum(outcome.report['is_tolerable'] for outcome in self.outcomes)
        ok(f'{count} of {len(self.outcomes)} histories stayed within the tolerated faults',
           2 * count >= len(self.outcomes))

    def require_answers(self, answers):
        told = [each for outcome in self.outcomes for each in answers(outcome)]
        ok(f'the restriction or the step before the power cut has succeeded in {sum(told)} of {len(told)} cases',
           2 * sum(told) >= len(told))

    def report_rates(self):
        total = len(self.outcomes)
        for invariant, count in sorted(self.broken.items()):
            verdict = 'That blocks a release.' if invariant in SAFETY else 'That is a fault, but blocks no release.'
            comment(f'Search: {count} of {total} histories ({count / total:.1%}) broke the invariant "{invariant}". '
                    + verdict)
        if not self.broken:
            comment(f'Search: none of {total} histories broke an invariant.')
        if cut := [each.history.name for each in self.outcomes if each.report['is_cut_short']]:
            comment('Search: these histories left out steps or checks after such a fault: ' + ', '.join(cut))

    def sum_up(self):
        if self.options.search:
            self.report_rates()
        for row in waiting.ROWS:
            if self.known[row.name]:
                skip(f'{row.name}, in {self.known[row.name]} of {len(self.outcomes)} histories',
                     'known fault: ' + row.reason)
        if self.options.timeline:  # whose output is the same each time
            return
        comment(f'{len(self.outcomes)} histories took {sum(each.run.processor_s for each in self.outcomes):.0f} s of '
                f'processor time, for {sum(each.report["seconds"] for each in self.outcomes):.0f} simulated seconds.')
