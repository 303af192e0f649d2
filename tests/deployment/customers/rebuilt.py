#!/usr/bin/python3
"""Commands that must reach the shares which the vaults have rebuilt, although no descriptor names their vaults."""
import shutil

from harness.customers import Customer, Operator, fails_with
from harness.reference import end, ok, play, said, works

SECRET = 'a secret'
ENDINGS = 'reshare', 'freeze', 'delete'


def replace(team, place):
    team.new_host(place)
    works(f'host {place + 1} is replaced', team.add_host(place, '--force'))
    team.at('maintainer', 'repair', '--all')


def change(team, owner, verb, name):
    request = 'key', verb, '--key', name, *['--yes'] * (verb == 'delete')
    needs_quorum = owner == 'ann' and verb in ('delete', 'restore')
    return team.at(owner, *request, *(team.approval(owner, *request) if needs_quorum else ()))


def test():
    team = Operator()
    bank = Customer(team, 'bank').admit()
    owners = 'ann', bank.folder
    for owner in owners:
        for name in *ENDINGS, 'early':
            team.does(owner, 'key', 'split', '--name', name, input=SECRET)
            shutil.copy(f"{team.folder(owner)}/keys/{name}.key", f'{owner}-{name}.key')
        works('a secret is deleted', change(team, owner, 'delete', 'early'))
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    for place in 0, 1:
        replace(team, place)

    for owner in owners:
        for name in ENDINGS:
            read_old = 'key', 'recover', '--key', f'./{owner}-{name}.key'
            ok(f"{owner}'s first descriptor opens the secret", team.at(owner, *read_old).stdout == SECRET)
            works(f'a {name} follows', change(team, owner, name, name))
            done = team.at(owner, *read_old)
            ok('and then it opens nothing', done.returncode != 0 and not done.stdout, said(done))
        ok('the new shares do', team.at(owner, 'key', 'recover', '--key', 'reshare').stdout == SECRET)

    replace(team, 2)
    for owner in owners:
        shown = ' '.join(said(team.at(owner, 'status')).split())
        ok(f'{owner} is told that a deleted secret is gone', 'too few of its copies are left' in shown, shown)
        fails_with('and cannot restore it', change(team, owner, 'restore', 'early'), 'only 1 of the 2 shares')


play(test, end)
