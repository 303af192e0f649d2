#!/usr/bin/python3
"""Each of the custodians' commands is killed at many points, and repeated."""
import itertools
import signal

from harness.custodians import (PLEIAD, Custodian, desks, end, key_of, keyring, ok, play, pleiad, roster, run, said,
                                sign, until)
from surprises import drills, is_in_force, received, recover, set_up, status, surprise, survived, vault
from harness.killing import CHANGES, MESSAGES, can_kill, kill


def until_it_ends(name, command, points=MESSAGES, step=7):
    """Kills each run of the command later than the one before. No run may fail by itself."""
    for kills in itertools.count():
        done = command(kill(points, 1 + kills * step))
        if done.returncode != -signal.SIGKILL:
            return ok(f'{name} succeeds after {kills} kills', kills and done.returncode == 0, said(done))


def replacing(dee, eli, fay):
    """Every run has a change to make, which the run after it finishes."""
    gus = Custodian('Gus')
    wanted = itertools.cycle([(dee, eli, gus), (dee, eli, fay)])
    failures = []

    def replace(env):
        people = next(wanted)
        desks.change('add', people[-1].reply())
        command = PLEIAD, 'team', 'custodians', keyring('next.asc', *people), '--sign-with', key_of('ben')
        killed, again = run(*command, env=env), run(*command)
        if again.returncode or {e['name'] for e in roster()['custodians']} != {person.name for person in people}:
            failures.append(said(again))
        return killed

    until_it_ends('a replacement that is killed at its files', replace, CHANGES, 1)
    until_it_ends('one that is killed at its messages', replace, step=23)
    ok('each repetition finished it', not failures, *failures[:2])
    desks.change('add', fay.reply())
    desks.change('custodians', 'custodians.asc')
    ok('the parts are current', until(lambda: {v['parts'] for v in status()} == {'current'}), status())
    for custodian in dee, eli, fay:
        custodian.join()


def recovering(dee, eli):
    request = sign(surprise(1, 2, 3, 4))
    until_it_ends("the first custodian's recovery", lambda env: recover(dee, request, env=env))
    ok('each vault has one part', received() == [1] * 4, received())
    desks.stop(vault(2)['vault_id'])
    pleiad('dev', 'up')
    ok('a vault that is killed needs it again', received() == [1, 0, 1, 1] and recover(dee, request).returncode == 0
       and received() == [1] * 4)
    until_it_ends("the second custodian's", lambda env: recover(eli, request, env=env), step=3)
    ok('it has applied the roster', is_in_force(request))
    survived('the keys are the same')


def test():
    if not can_kill('interrupted commands', ok):
        return
    dee, eli, fay = set_up()
    until_it_ends('a drill', lambda env: fay.at('constellation', 'drill', env=env))
    ok('it is recorded', drills()['Fay']['drill_vaults'] == 4)
    replacing(dee, eli, fay)
    recovering(dee, eli)


play(test, end)
