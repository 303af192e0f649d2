"""A sweep makes one change again and again. Each time, it kills the command or delays a vault at another request."""
import fnmatch
import re
from dataclasses import replace

from harness import simulator_launch as launch
from history_text import Fault, History
from shrinking import general

# A fault at a request that only reads leaves the vaults as it would at the previous request that changes something.
CHANGING_REQUEST = re.compile(r'send:[^:]*:(POST|PUT|DELETE):(?!/v1/session$|/v1/team/records/(read|list)$)')
DELAY_MS = 2500  # A vault waits two seconds for its disk and its witnesses.
# The maintainer starts late, or it would do a part of the work. Ann makes the change, or approves Ben's
# request for it, and Ben follows the advice.
SWEEPS = {
    'creation': 'ann create:threshold-signer:ann',
    'replicas': 'ann create:replicated-key:ann',
    'split': 'ann create:split-secret:ann',
    'rotation': 'setup create:threshold-cipher:ann\nann rotate-fresh:threshold-cipher:ann',
    'freeze': 'setup create:replicated-key:ann\nann freeze:replicated-key:ann',
    'request': 'setup create:threshold-signer:ann\nann delete:threshold-signer:ann',
    'deletion': 'setup create:threshold-signer:ann\nann delete:threshold-signer:ben',
    'approval': 'setup create:threshold-signer:ann\nann replace:vault-1:ben',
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
            start <= line.time <= end and CHANGING_REQUEST.match(line.text)]


def cases(runner, name, stride=1):
    history = History.parse(f'maintainer late\n{SWEEPS[name]}', name)
    if not (points := requests(runner, history)):
        raise SystemExit(f'The sweep {name} has found no request that changes a vault.')
    for number, point in list(enumerate(points, 1))[::stride]:
        at = {'when': 'ann', 'nth': len(fnmatch.filter(points[:number], general(point))), 'at': general(point)}
        delay = Fault('slow-write', {'on': point.split(':')[1], 'for': DELAY_MS, **at})
        for word, fault in ('kill', Fault('kill', {'on': 'ann', **at})), ('delay', delay):
            yield replace(history, name=f'{name}/{word}/{number}',
                          steps=(*history.steps[:-1], history.steps[-1]._replace(faults=(fault,))))
