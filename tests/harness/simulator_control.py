"""What a test that runs under the simulator can tell it and ask it.

tests/simulation/README.md describes faults and their points."""
import ctypes
import hashlib
import os
import time

KINDS = ('pause', 'slow-write', 'short-write', 'reset', 'latency', 'partition', 'kill', 'power-cut', 'full-disk',
         'clock-skew')

_library = ctypes.CDLL(None)
IS_SIMULATED = hasattr(_library, 'simulation_arm')
if IS_SIMULATED:
    for _function in 'now', 'fired', 'effects', 'crashes':
        getattr(_library, 'simulation_' + _function).restype = ctypes.c_int64


def on_node(name, env=None):
    """The environment for a process that runs on this node."""
    return {**os.environ, **(env or {}), 'SIMULATION_NODE': name}


def now():
    """Seconds, which no fault changes."""
    return _library.simulation_now() / 1e9 if IS_SIMULATED else time.monotonic()


def note(kind, text):
    """Adds lines to the trace."""
    for line in str(text).splitlines() if IS_SIMULATED else ():
        _library.simulation_note(kind.encode(), line.encode(errors='replace'))


def reseed(label):
    """Gives this thread, and all that it starts from now on, random streams that depend only on the seed and label."""
    if IS_SIMULATED:
        _library.simulation_reseed(ctypes.c_uint64(int(hashlib.sha256(label.encode()).hexdigest()[:16], 16)))


def arm(fault):
    """Returns the fault's number."""
    number = _library.simulation_arm(fault.encode())
    if number < 0:
        raise ValueError(f'"{fault}" has no node or a wrong field; see tests/simulation/README.md')
    return number


def fired(number):
    """When the fault fired, or None."""
    return _library.simulation_fired(number) / 1e9 or None


def end_faults():
    """Ends the faults that have fired, and disarms the others."""
    if IS_SIMULATED:
        _library.simulation_end_faults()


def effects():
    """How often each kind of fault has changed what a program did."""
    return {kind: _library.simulation_effects(kind.encode()) for kind in KINDS} if IS_SIMULATED else {}


def crashes():
    """How many processes have died of a signal that shows a bug."""
    return _library.simulation_crashes() if IS_SIMULATED else 0


def skip(seconds):
    """Moves every wall clock ahead."""
    _library.simulation_skip(ctypes.c_int64(seconds))
