"""A sweep makes one change again and again. Each time, it kills the command or delays a vault at another request."""
import fnmatch
from dataclasses import replace

import launch
from history import Fault, History

REQUEST = 'send:*:[A-Z]*'
DELAY_MS = 2500  # A vault waits two seconds for its disk and its witnesses.
# The maintainer starts late, or it would do a part of the work. Ann makes the change, and Ben follows the advice.
SWEEPS = {
    'creation': 'ann create:threshold-signer:ann',
    'replicas': 'ann create:replicated-key:ann',
    'rotation': 'setup create:threshold-cipher:ann\nann rotate-fresh:threshold-cipher:ann',
    'freeze': 'setup create:replicated-key:ann\nann freeze:replicated-key:ann',
    'deletion': 'setup create:threshold-signer:ann\nann delete:threshold-signer:ann',
    'repair': 'setup create:threshold-signer:ann replace:vault-1:ann:omitted\nann repair::ann',
    'replacement': 'setup create:threshold-signer:ann\nann replace:vault-1:ann:omitted',
}


def requests(runner, history):
    """The points of Ann's requests in her step. Until its fault fires, each case repeats this run exactly."""
    outcome = runner.run(history, launch.POINTS)
    if not outcome.report:
        raise SystemExit(f'{history.name} fails without a fault:\n{outcome.run.output}')
    start = dict(outcome.report['began'])[str(history.steps[-1])]
    end = next(line.time for line in outcome.run.trace if line.kind == 'fault')
    return [line.text for line in outcome.run.trace if line.kind == 'point' and line.node == 'ann' and
            start <= line.time <= end and fnmatch.fnmatchcase(line.text, REQUEST)]


def cases(runner, name, stride=1):
    """A request that changes nothing may never reach the vault's disk, so the whole vault pauses for it."""
    history = History.parse(f'maintainer late\n{SWEEPS[name]}', name)
    for nth, point in list(enumerate(requests(runner, history), 1))[::stride]:
        _, vault, method, _ = point.split(':', 3)
        at = {'when': 'ann', 'nth': nth, 'at': REQUEST}
        delay = Fault('pause' if method == 'GET' else 'slow-write', {'on': vault, 'for': DELAY_MS, **at})
        for word, fault in ('kill', Fault('kill', {'on': 'ann', **at})), ('delay', delay):
            yield replace(history, name=f'{name}/{word}/{nth}',
                          steps=(*history.steps[:-1], history.steps[-1]._replace(faults=(fault,))))
