"""Shows the steps, calls and faults of a run together with the programs' logs."""
import json

MARKS = {'step': '==', 'call': '->', 'result': '<-', 'note': '..', 'log': '  ', 'fault': '!!', 'undone': '!!',
         'crash': '!!', 'broken': '**'}
IMPORTANT = 'step', 'fault', 'crash', 'broken'
LINES_BEFORE, WIDTH = 60, 220


def plain(line):
    """A daemon's event is shown without its JSON, and without the time that its own clock gave."""
    try:
        event = json.loads(line.text) if line.kind == 'log' else None
    except ValueError:
        event = None
    if not isinstance(event, dict) or 'event' not in event:
        return line.text
    return ' '.join([event['event'], *(f'{name}={value}' for name, value in event.items()
                                       if value and name not in ('event', 'time', 'level'))])


def show(line):
    where = line.node if line.kind in ('log', 'undone') else ''
    return f'{line.time:9.3f} {MARKS[line.kind]} {where:10} {plain(line)}'


def whole(trace):
    return [show(line) for line in trace if line.kind in MARKS]


def before(trace, moment):
    """The steps and faults until this moment, and everything that followed a fault or preceded the moment closely."""
    lines = [line for line in trace if line.kind in MARKS and line.time <= moment + 1e-6]
    faults = [i for i, line in enumerate(lines) if line.kind == 'fault']
    return [show(line)[:WIDTH] for i, line in enumerate(lines) if line.kind in IMPORTANT or
            i >= len(lines) - LINES_BEFORE or any(-2 <= i - fault < LINES_BEFORE // 4 for fault in faults)]
