"""Kills a command at one of its fault points, which tests/simulation/README.md names. This needs the simulator."""
from harness.simulator_control import IS_SIMULATED

MESSAGES, CHANGES = 'send:*', '@(file:*|sync:*[!/])'
CEREMONY = 'send:*:POST:/v1/keys/*/ceremony'


def kill(at, nth=1):
    """Returns the variables for a process that dies at the nth point whose name matches the pattern."""
    return {'SIMULATION_FAULT': f'kill nth={nth} at={at}'}


def can_kill(what, ok):
    """Reports `what` as skipped through ok(name, good) if there is no simulator."""
    if not IS_SIMULATED:
        ok(what + ' # SKIP a kill needs the simulator', True)
    return IS_SIMULATED
