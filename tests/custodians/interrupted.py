#!/usr/bin/python3
"""Each of the custodians' commands is killed after each message and before each change of a file, and repeated."""
import itertools
import os
import signal

from people import (PLEIAD, Custodian, desks, end, key_of, keyring, ok, play, pleiad, roster, run, said, sign,
                    until)
from surprises import all_serve, drills, is_in_force, received, recover, set_up, status, surprise, survived, vault


def kill(variable, at):
    return {'LD_PRELOAD': os.environ['KILL_LIBS'], variable: str(at)}


def until_it_ends(name, command, step=1):
    """Kills each run of the command later than the one before. No run may fail by itself."""
    kills = 0
    for variable in 'KILL_AT', 'KILL_AT_MESSAGE':
        for at in itertools.count(1, step if variable == 'KILL_AT_MESSAGE' else 1):
            done = command(kill(variable, at))
            if done.returncode != -signal.SIGKILL:
                break
            kills += 1
        ok(f'{name} succeeds after {kills} kills', done.returncode == 0, said(done))
    ok('it was killed', kills > 0)


def replacing(dee, eli, fay):
    """Every run has a change to make, which the run after it finishes."""
    gus = Custodian('Gus')
    wanted = itertools.cycle([(dee, eli, gus), (dee, eli, fay)])
    failures = []

    def replace(env):
        people = next(wanted)
        command = PLEIAD, 'team', 'custodians', keyring('next.asc', *people), '--sign-with', key_of('ben')
        killed, again = run(*command, env=env), run(*command)
        if again.returncode or {e['name'] for e in roster()['custodians']} != {person.name for person in people}:
            failures.append(said(again))
        return killed

    until_it_ends('a replacement', replace, step=3)
    ok('each repetition finished it', not failures, *failures[:2])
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
    for at in itertools.count(1):
        done = recover(eli, request, env=kill('KILL_AT_MESSAGE', at))
        if done.returncode != -signal.SIGKILL:
            break
    ok(f"the second custodian's succeeds after {at - 1} kills",
       done.returncode == 0 and is_in_force(request), said(done))
    survived('the keys are the same')

    request = sign(surprise(1, 2, 3, 4))
    recover(dee, request).check_returncode()
    done = recover(eli, request, env=kill('KILL_AT', 1))
    for number in range(1, 5):
        desks.stop(vault(number)['vault_id'])
    pleiad('dev', 'up')
    again = recover(eli, request)
    ok('it is killed while it saves the roster, and so are the vaults', done.returncode == -signal.SIGKILL
       and again.returncode == 0 and is_in_force(request) and all_serve(), said(done), said(again))
    survived('the keys are still the same')


def test():
    dee, eli, fay = set_up()
    until_it_ends('a drill', lambda env: fay.at('constellation', 'drill', env=env))
    ok('it is recorded', drills()['Fay']['drill_vaults'] == 4)
    replacing(dee, eli, fay)
    recovering(dee, eli)


play(test, end)
