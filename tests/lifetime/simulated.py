"""The side of the lifetime test that runs in the simulator. runner.py starts it.

    simulated.py HISTORY    takes the reference deployment through the history, and prints a report as the last line
"""
import json
import os
import shutil
import sys
import threading
import traceback

from harness.reference import AGENTS, PLEIAD, end, path

from harness import simulator_control as control
import healing
import logs
import operators
from harness import vault_host
from history_text import CHECKED, SETUP, UNDO, History
from life import Life
from undo_life import UndoLife
from user_model import Violation


def abandon(_, error, *rest):
    """A mistake of the test itself ends the run without a report."""
    traceback.print_exception(error)
    sys.stderr.flush()
    os._exit(1)


def live(life, history):
    """Returns whether the faults stayed within what the product tolerates."""
    if history.maintainer == 'archiving':
        logs.start_archive(life)
    life.run(history.lane(SETUP) + history.lane(UNDO))
    if history.maintainer == 'first':
        life.team.start_maintainer()
    is_tolerable = True
    if history.crowd():
        if 'log' in life.checks:
            logs.follow(life)
        life.run_crowd(history)
        is_tolerable = life.troubles.is_within_tolerance()
        healing.heal(life, history)
    life.run(history.lane(CHECKED))
    if history.checking.finishes:
        life.finish()
    elif life.excused:
        life.check_safety()
    healing.every_vault_serves(life)
    if control.crashes():
        life.record(Violation('crash', None, f'{control.crashes()} processes have crashed'))
    return is_tolerable


def main(text):
    history = History.parse(text)
    clients = PLEIAD if history.clients == 'present' else os.environ['RELEASED_PLEIAD']
    is_mixed = history.clients == 'mixed'
    kind = operators.SealedOperators if history.deployment == 'sealed' else operators.Operators
    team = kind(clients, lambda who: is_mixed and who not in ('ann', *AGENTS),
                AGENTS if history.agents == 'running' else ())
    team.uses_files = history.quorum == 'files' or history.clients != 'present'
    life_class = UndoLife if history.lane(UNDO) else Life
    life = life_class(team, history.checking.invariants, history.seed, history.failures == 'judged')
    is_tolerable = live(life, history)
    print(json.dumps({
        'violations': life.violations, 'is_tolerable': is_tolerable, 'calls': life.team.calls,
        'covered': sorted(life.covered), 'skipped': life.skipped, 'failed': life.failed, 'began': life.began,
        'fired': [str(fault) for fault in life.troubles.fired_as_planned()], 'effects': life.troubles.effects,
        'is_cut_short': life.is_cut_short(), 'seconds': control.now()}), flush=True)
    if not control.IS_SIMULATED:
        life.team.stop()
        end()
        shutil.rmtree(path())
    os._exit(0)  # which ends the simulation with all of its processes


sys.excepthook = abandon
threading.excepthook = lambda failure: abandon(*failure)
vault_host.Host.restarts_after_failure = True
main(sys.argv[1])
