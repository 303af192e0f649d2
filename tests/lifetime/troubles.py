"""The faults of a history: arming them, and knowing which nodes they have reached."""
import os
import shutil
import threading
import time

from harness import simulator_control as control
from harness import vault_host
from history_text import HOLDER

OLD_DISK = 'old-disk'
KINDS = *control.KINDS, OLD_DISK
LOCAL_KINDS = 'full-disk', 'clock-skew'  # A command may refuse to work on a computer that has these.
SETTLING_S = 5


def role_of(node):
    return 'vault' if node.startswith('vault-') else node if node == 'maintainer' else 'caller'


class Troubles:
    def __init__(self, team):
        self.team, self.armed, self.old_disks = team, [], {}
        self.holder = None  # the node for which HOLDER stands
        self.changed = []  # hosts that are being replaced or updated, which count as faulty
        self.rivals = 0  # how many changes of the roster have been requested while others may be under way
        self.are_over, self.ending = False, threading.Event()
        self.swaps, self.has_lost_entries, self.effects, self.before_rollback = [], False, {}, None

    def placed(self, fault):
        return fault._replace(fields={**fault.fields, 'on': self.holder}) if fault.node == HOLDER else fault

    def keep_disks(self, faults, before_rollback):
        self.before_rollback = before_rollback
        for host in self.team.hosts:
            if any(fault.kind == OLD_DISK and self.placed(fault).node == host.node for fault in faults):
                self.old_disks[host] = host.keep_disk(host.disk + '.old')

    def arm(self, planned):
        fault = self.placed(planned)
        if fault.kind != OLD_DISK:
            self.armed.append((planned, control.arm(str(fault))))
        elif host := next((host for host in self.old_disks if host.node == fault.node and host.process), None):
            self.armed.append((planned, None))
            control.note('fault', f'{fault} (at once)')
            self.swaps.append(threading.Thread(target=self.run_old_disk,
                                               args=(host, self.old_disks.pop(host), int(fault.fields['for']) / 1000)))
            self.swaps[-1].start()

    def run_old_disk(self, host, old, seconds):
        """As the runbook says, the newest disk is put back if the vault refuses to serve from the old one."""
        self.before_rollback()
        starts = len(host.events('ready'))
        self.swap(host, old, host.disk + '.newest')
        self.ending.wait(seconds)
        time.sleep(SETTLING_S)
        if len(host.events('ready')) > starts:
            self.has_lost_entries = True
            shutil.rmtree(host.disk + '.newest')
        else:
            self.team.note(f'{host.node} gets its newest disk back')
            self.swap(host, host.disk + '.newest', old)

    @staticmethod
    def swap(host, disk, aside):
        """The host starts its vault again by itself."""
        if host.process:
            host.process.kill()
        os.rename(host.disk, aside)
        os.rename(disk, host.disk)

    def fired(self):
        return list(map(self.placed, self.fired_as_planned()))

    def fired_as_planned(self):
        return [fault for fault, number in self.armed if number is None or control.fired(number)]

    def on(self, node):
        """The kinds of fault that have reached the node. It counts as faulty until all faults have ended."""
        return [] if self.are_over else [fault.kind for fault in self.fired() if fault.node == node]

    def vaults(self, but=None):
        """The places of the vaults that are faulty, or are changed by another step than `but`."""
        if self.are_over:
            return set()
        places = {host.node: host.place for host in vault_host.hosts}
        return ({places.get(fault.node, fault.node) for fault in self.fired() if role_of(fault.node) == 'vault'} |
                {place for place, step in self.changed if step is not but})

    def running_hosts(self):
        faulty = self.vaults()
        return {host for host in self.team.hosts if host.process and host.place not in faulty}

    def clients(self):
        """The callers and maintainers that are faulty."""
        return set() if self.are_over else {fault.node for fault in self.fired() if role_of(fault.node) != 'vault'}

    def words(self):
        """For waiting.tsv, such as `pause:vault` or `kill:caller`."""
        return [f'{fault.kind}:{role_of(fault.node)}' for fault in self.fired()]

    def is_within_tolerance(self):
        return len(self.vaults()) <= 1 and all(role_of(fault.node) != 'caller' for fault in self.fired())

    def end(self):
        control.end_faults()
        self.ending.set()
        for swap in self.swaps:
            swap.join()
        self.are_over, self.effects = True, {**control.effects(), OLD_DISK: len(self.swaps)}
        control.note('fault', 'all faults have ended')
