"""The loss of most hosts, and `pleiad restore` from the maintainer's last upload."""
import json
import os
import re
import signal
import time

import on_hosts
import on_requests
from checks import must_work, verdicts
from harness import simulator_control as control
from harness import vault_host
from harness.reference import AGENTS, CUSTODIANS, HOME, Failed, Host, read, said, write
from history_text import Fault
from user_model import ACTIVE, Violation

FILE, OFF_SITE = 'restore.json', 'off-site'
COMMANDS_MAX = 40
KILLS_MAX = 3
FOLLOWING_S = 24  # in which a running agent is to follow a restore
# The points at which a command is killed, with about as many of each as it passes.
POINTS = {'send:*:[A-Z]*': 40, 'send:*:P*': 12, 'file:*': 16}


def go_away(life, _, admin):
    """Nobody asks this administrator to approve anything, so their folder becomes stale."""
    life.team.admins.sort(key=lambda other: other == admin)


def upload(life, _, admin):
    os.makedirs(OFF_SITE, exist_ok=True)
    with on_hosts.noting_backup(life.model):
        on_hosts.maintainers_pass(life, '--after', f'cp -r "$PLEIAD_BACKUP" {OFF_SITE}')


def regroup_late(life, _, admin):
    """A change of the roster that no backup has. Only its approver is sure to know it."""
    on_requests.regroup(life, None, admin)
    life.model.unsaved_group = list(life.model.groups)[-1]
    life.model.informed = {life.team.colleague(admin)}


def burn(life, _, admin):
    """All hosts are lost, except the one that the step names. Empty ones get their addresses."""
    team = life.team
    ids = {endpoint: vault for vault, endpoint in team.endpoints.items()}
    lost = [host for host in team.hosts if host.place != life.step.thing]
    for host in lost:
        team.note(f'vault {host.number} is lost')
        host.switch_off()
    for host in lost:
        successor = Host(len(vault_host.hosts) + 1, host.endpoint, host.build, operator=host.operator)
        successor.place = host.place
        team.predecessors[successor] = {ids[host.endpoint], *team.predecessors.get(host, ())}
        team.hosts[team.hosts.index(host)] = successor
    if len(lost) < len(team.hosts):
        life.model.informed.add('survivor')


def burn_laptop(life, _, admin):
    """The administrator still has their key."""
    team = life.team
    life.model.spare_keys[admin] = team.folder(admin) + '/identity.pem'
    team.folders[admin] = team.new_name(admin)
    life.model.informed.discard(admin)


class Restore:
    """Its participants do what the leader's command says. After a kill, either the same command is repeated, or the
    leader asks again what is next."""

    def __init__(self, life, leader, kills, approver=None):
        self.life, self.team, self.dice, self.kills = life, life.team, life.dice, kills
        self.leader, self.approver = leader, approver or life.step.thing
        self.custodians, self.commands, self.options = self.dice.sample(CUSTODIANS, 2), 0, []
        if key := life.model.spare_keys.get(leader):
            self.options = ['--team', json.loads(read(HOME + '/team.json'))['team'], '--identity', key]

    def run(self, who, *args, repeats=True):
        """Returns the command's output, or None if it was killed and is not repeated."""
        self.commands += 1
        if self.commands > COMMANDS_MAX:
            raise Violation('lost', None, f'the restore has not ended after {COMMANDS_MAX} commands')
        point = self.dice.choice(list(POINTS))
        if self.kills and self.dice.random() < 0.5:
            nth = self.dice.randint(1, POINTS[point])
            self.life.troubles.arm(Fault('kill', {'on': who, 'for': 1, 'nth': nth, 'at': point}))
        done = self.team.at(who, *args, '--yes')
        control.end_faults()
        if done.returncode == -signal.SIGKILL:
            self.kills -= 1
            return self.run(who, *args) if repeats else None
        if done.returncode:
            raise Failed(done.returncode, f'{who}: {" ".join(args)}\n{said(done)}', who)
        return done.stdout

    def approve(self):
        """A colleague who knows a newer roster refuses once, and sends it to the leader."""
        try:
            self.run(self.approver, 'approve', FILE, repeats=self.dice.random() < 0.5)
        except Failed as refusal:
            export = re.search(r'--from (team-\d+\.json)', refusal.text)
            if not export or self.approver not in self.life.model.informed or '--from' in self.options:
                raise
            self.options += ['--from', export[1]]

    def open(self):
        for custodian in self.custodians:
            self.run(custodian, 'restore', '--open', FILE, repeats=self.dice.random() < 0.5)

    def lead(self, backups=OFF_SITE):
        while True:
            step = json.loads(self.run(self.leader, 'restore', backups, '--json', *self.options))['next']
            if step == 'done':
                return
            getattr(self, step)()


def has_group(team, who, group):
    return bool(re.search(rf'\b{group}\b', team.does(who, 'team', 'show')))


def abandon_fork(life, who, leader):
    """The team's status must name the member, and their own commands must fail and show what was undone."""
    team = life.team
    status = team.status(leader)
    if status['status'] == 'ok' or not any(re.search(rf'\b{who}\b', piece['text']) for piece in status['advice']):
        raise Violation('forked', None, f'{who} has another history, and the status does not name them: {status}')
    if team.at(who, 'status').returncode == 0:
        raise Violation('forked', None, f'{who} has another history, and is told that all is well')
    invitation = write('invitation.json', team.does(leader, 'team', 'invite'))
    refusal = team.at(who, 'join', invitation).stderr
    digest = re.search(r'--abandon (\w+)', refusal)
    if not digest or life.model.unsaved_group not in refusal:
        raise Violation('forked', None, f'{who} is not shown what the restore has undone: {refusal}')
    team.does(who, 'join', invitation, '--abandon', digest[1])
    if who in AGENTS:
        team.restart_agent(who)


def nobody_forks_silently(life, leader, participants):
    """Only a change that no backup, survivor or participant knew may be undone."""
    team, model = life.team, life.model
    members = *team.admins, *AGENTS, 'maintainer'
    undone = [group for group in model.groups if not has_group(team, leader, group)]
    if undone and (undone != [model.unsaved_group] or model.informed & {'survivor', *participants}):
        raise Violation('forked', None, f'the restore has undone {undone}, which one of its sources knew')
    for who in members if undone else ():
        if has_group(team, who, undone[0]):
            abandon_fork(life, who, leader)
        elif who in model.informed:
            raise Violation('forked', None, f'{who} has silently given up the roster with {undone[0]}')
    for who in members:
        if who not in (*participants, *AGENTS):
            team.at(who, 'status')  # which follows the restore


def all_have_followed_and_are_repaired(life, leader):
    time.sleep(FOLLOWING_S)
    status = life.team.status(leader)
    if waiting := [piece['text'] for piece in status['advice'] if 'followed the restore' in piece['text']]:
        raise Violation('forked', None, f'every member has used their folder, but the status says: {waiting}')
    for thing in life.model.having(ACTIVE):
        if (verdict := verdicts(status).get(thing.label)) != 'ok':
            raise Violation('healed', thing, f'it is {verdict} after the restore: {status["advice"]}')


def lead_restore(kills):
    """The step's thing is the administrator who approves."""
    def happen(life, _, leader):
        restore = Restore(life, leader, kills)
        must_work('lost', None, restore.lead)
        life.troubles.end()
        life.team.learn_vaults(leader)
        must_work('forked', None, nobody_forks_silently, life, leader, (leader, restore.approver))
        all_have_followed_and_are_repaired(life, leader)
        for thing in life.model.things:
            thing.reshared, thing.uses = True, 0
    return happen
