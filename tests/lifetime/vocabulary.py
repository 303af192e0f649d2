"""The words that a history in a file may use. A mistyped one would leave a fault or a person out unnoticed."""
import re

from customer_things import KNOWN_THINGS
from event_table import EVENTS
from history_text import HOLDER, INTERRUPTED, NODE_FIELDS
from listed_things import BUILDS, LISTED_THINGS
from plans import ADMINS
from harness.reference import AGENTS, CUSTODIANS
from troubles import KINDS

PEOPLE = *ADMINS, *AGENTS
LIST_CHANGES = 'stage-build', 'promote-build', 'promote-alone', 'promote-late', 'retire-build'
NODES = *PEOPLE, *CUSTODIANS, 'maintainer', 'app', 'elsewhere', INTERRUPTED, 'peer', 'all'


def require(word, what, choices):
    if word not in choices:
        raise ValueError(f'there is no {what} "{word}"; choose one of {", ".join(choices)}')


def check_fault(fault):
    require(fault.kind, 'fault', KINDS)
    for name, node in fault.fields.items():
        if name in NODE_FIELDS and (name, node) != ('on', HOLDER):
            require(re.sub(r'^vault-[1-9]\d*$', 'vault-N', node), 'node', ['vault-N', *NODES])


def check_step(step):
    require(step.event, 'event', EVENTS)
    if not EVENTS[step.event].concerns(step.thing):
        require(step.thing, 'thing', KNOWN_THINGS)
        require(step.thing, f'{step.event} of a',
                [kind for kind in KNOWN_THINGS if EVENTS[step.event].concerns(kind)])
    if step.event in LIST_CHANGES:
        require(step.thing, 'build', BUILDS)
    if step.event.startswith('lead-'):
        require(step.thing, 'approver', ADMINS)
    if step.event.endswith('-as'):
        require(step.thing, 'thing of a build', LISTED_THINGS)
        require(step.person, 'build', BUILDS)
    elif step.person:
        require(step.person, 'person', PEOPLE)
    for fault in step.faults:
        check_fault(fault)
