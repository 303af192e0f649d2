"""Events that change the team's administrators."""
import keepsakes
import on_things
from user_model import ACTIVE


def change_roster(life, admin, *change):
    team = life.team
    if not any(kept.who == 'ann' for kept in life.model.keepsakes):
        keepsakes.keep(life, 'ann')  # the founder
    with on_things.unless_done(life, 'changes nothing|no member'):
        team.change_roster(admin, 'team', *change)


def join(life, _, admin):
    team = life.team
    name = f'admin{len(team.admins) + len(life.model.old_folders) + 1}'
    change_roster(life, admin, 'add', '--role', 'admin', f'{name}={team.join(name, admin)}')
    team.admins.append(name)


def leave(life, _, leaver):
    """The leaver keeps their folder. Three administrators remain, and take over the keys that only the leaver used."""
    team, admin = life.team, life.team.colleague(leaver)
    if len(team.admins) == 3:
        join(life, None, admin)
    team.admins.remove(leaver)
    for thing in life.model.having(ACTIVE):
        if thing.user == leaver:
            if not thing.guests:
                on_things.allow(life, thing, admin)
            thing.user = thing.guests.pop()
        thing.guests = [guest for guest in thing.guests if guest != leaver]
    keepsakes.keep(life, leaver)
    change_roster(life, admin, 'remove', leaver)
    life.model.old_folders.append(team.folder(leaver))


def lose_laptop(life, _, loser):
    """The finder has the old folder, with its key."""
    team, found = life.team, life.team.folder(loser)
    keepsakes.keep(life, loser)
    team.admins.sort(key=lambda admin: admin == loser)  # so that the two others sign
    team.folders[loser] = team.new_name(loser)
    change_roster(life, team.admins[0], 'add', f'{loser}={team.join(loser, team.admins[0])}')
    life.model.old_folders.append(found)
