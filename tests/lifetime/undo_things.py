"""The things that only the histories of `--undo` have. One thing of each row of undo.tsv has all its cells."""
import json
import re

from harness.listed_app import ListedApp
from harness.reference import ANCHOR, APP, Build, Failed, policy, read, said, write
from harness.waiting import restore_secret
from judge import is_final
from listed_things import APPLICATION, STEADY, GivenSecret
from things import (ApplicationKey, Attested, Cipher, DataOwnersKey, Key, KvMount, Secret, ThresholdCipher,
                    ThresholdSigner, TransitKey, UnlinkableSecret)
from user_model import ACTIVE, FROZEN


class ResharedCipher(ThresholdCipher):
    reshare = ThresholdSigner.reshare


class ResharedApplicationKey(ApplicationKey):
    reshare = ThresholdSigner.reshare


class SharedWithBuilds:
    """Two builds of the application may read the secret besides its creator."""
    retire = Attested.retire

    def create(self):
        team, builds = self.team, [APP, Build('billing-v2')]
        profiles = [write(team.new_name('profile'), team.does(self.user, 'sim', 'measure', '--as', build, '--measured',
                                                              ANCHOR, '--', team.program)) for build in builds]
        document = team.does(self.user, 'policy', 'new', 'secret', '--client', self.user,
                             *(f'--app={APP}={profile}' for profile in profiles))
        self.options += ['--policy', write(self.name + '.json', document)]
        team.change_roster(self.user, 'team', 'add', *self.options[-2:], team.new_name('policy'), at_once=True)
        super().create()
        for build in builds:
            self.expect(self.attempt(build), self.use())
        self.old_builds += builds

    def attempt(self, who, key=None):
        return super().attempt(who, key or isinstance(who, Build) and self.descriptor())


class SharedSecret(SharedWithBuilds, Secret):
    pass


class SharedUnlinkableSecret(SharedWithBuilds, UnlinkableSecret):
    pass


class NarrowedOwnersKey(DataOwnersKey):
    """Its owner can take the right to wrap away, and leave the right to unwrap."""
    may_wrap = True

    def template(self, admin, *builds):
        file = super().template(admin, *builds)
        document = json.loads(read(file))
        for rule in () if self.may_wrap else document['operations']:
            rule['allow'] = [operation for operation in rule['allow'] if operation != 'wrap']
        return write(file, json.dumps(document))

    def withdraw_wrap(self, admin):
        self.may_wrap = False
        self.decide(admin, '--policy', self.template(admin, *self.old_builds, self.user))

    def attempt_retired(self, who, key=None):
        self.team.does(who, 'wrap', '--key', self.key, '--anchor', key or self.grant, input='text')


def renamed(thing, admin):
    """The name under which the status shows a deleted thing whose own name is free for another."""
    shown = re.findall(rf'{re.escape(thing.first_label)}\.[a-z]+-[0-9a-f]{{8}}', json.dumps(thing.team.status(admin)))
    return next((name for name in shown if name not in thing.earlier_names), thing.key)


class Succeeded:
    """Another thing can take its name. `earlier` is the one whose name this one has taken."""
    earlier = shown_name = None

    @property
    def earlier_names(self):
        return [self.earlier.shown_name, *self.earlier.earlier_names] if self.earlier else []

    def __init__(self, *args):
        super().__init__(*args)
        self.first_key, self.first_label = self.key, self.label

    def successor(self, admin):
        new = type(self)(self.team, self.kind, admin, ' '.join(self.options))
        new.name, new.key, new.label = self.name, self.key, self.label
        new.first_key, new.first_label = self.first_key, self.first_label
        new.earlier = self
        return new

    def deleted_name(self, admin):
        if not self.shown_name or self.shown_name == self.key:
            self.shown_name = renamed(self, admin)
        return self.shown_name

    def lose_name(self, label):
        self.key = self.label = label
        self.has_name = False

    def regain_name(self):
        self.key, self.label, self.has_name, self.shown_name = self.first_key, self.first_label, True, None


class TransitName(Succeeded, TransitKey):
    """A result has ciphertexts of the agent and of a command, since no agent serves a key without its name."""
    retire_versions, is_deleted_by_agent = Cipher.retire_versions, True

    def use(self):
        return TransitKey.use(self), Cipher.use(self)

    def verify(self, result):
        if self.has_name:
            TransitKey.verify(self, result[0])
        Cipher.verify(self, result[1])

    def try_result(self, who, key, result):
        if who in self.users() and not key:
            self.decrypt(who, result[0])
        else:
            self.team.does(who, 'unwrap', '--key', key or self.key, input=result[1][1])

    def attempt(self, who, key=None):
        self.try_result(who, key, self.results[0])

    def attempt_retired(self, who, key=None):
        self.try_result(who, key, self.retired[0])

    def delete(self, admin):
        """Only the quorum deletes a frozen key."""
        if self.state == FROZEN:
            return Key.delete(self, admin)
        self.call('PUT', f'transit/keys/{self.name}/config', deletion_allowed=True)
        self.call('DELETE', 'transit/keys/' + self.name)

    free_name = delete


class OneAgentsName(TransitName):
    """The other agent never uses it, and so does not learn of its deletion."""
    reader = TransitName.owner

    def users(self):
        return [self.user]


class ReplacedSecret(Succeeded, GivenSecret):
    """A given secret, whose value the quorum replaces. Builds are promoted and retired in the application's list."""

    def __init__(self, *args):
        super().__init__(*args)
        self.value = self.team.new_name('value')

    def successor(self, admin):
        new = super().successor(admin)
        new.user, new.old_builds = self.user, [*self.old_builds]
        new.barred = [who for who in self.barred if isinstance(who, Build)]
        return new

    def create(self):
        if not self.earlier:
            ListedApp(self.team, APPLICATION, kinds=()).profile(2)
            self.promote(self.giver, STEADY)
        super().create()

    def use(self):
        return self.value

    def attempt(self, who, key=None):
        """Whoever gets the value of another secret with this name has not got this one."""
        by_name = '--application', APPLICATION, '--name', self.key[self.key.index(self.name):]
        words = by_name if isinstance(who, Build) else ('--key', key or self.key)
        if isinstance(who, Build) and not self.has_name and self.state == ACTIVE:  # It needs the descriptor instead.
            words = '--key', self.tracked_descriptor()
        value = self.team.does(who, 'key', 'recover', *words)
        if value != self.value:
            raise Failed(1, f'{who} gets {value!r} instead of {self.value!r}', who)
        return value

    def tracked_descriptor(self):
        file = self.team.new_name('./tracked') + '.key'
        self.team.does(self.giver, 'key', 'track', self.label, '--out', file)
        return file

    def free_name(self, admin):
        """The approval of the next value deletes this one."""

    def stage(self, admin, build):
        write(build + '.profile',
              self.team.does(admin, 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', self.team.program))

    def promote(self, admin, build):
        self.team.change_roster(admin, 'profile', 'promote', '--app', APPLICATION, '--name', build, build + '.profile',
                                at_once=True)

    def retire(self, admin, build):
        self.team.does(admin, 'profile', 'retire', '--app', APPLICATION, '--yes', build)


class KvValues(KvMount):
    """A KV secret whose values end one by one. They then move from `results` to `retired`. Its state, guests and key
    versions are those of the KV key."""
    delete, disallows_by_quorum = None, True
    allow, disallow, set_guests = TransitKey.allow, TransitKey.disallow, TransitKey.set_guests

    def __init__(self, *args):
        super().__init__(*args)
        self.written = []
        self.recoverable = []  # the values that have ended, and that `kv restore` must find
        self.erased = []  # those that it must not find, because their version of the KV key is retired
        self.traced = []  # those of them that have ended before a pass of the maintainer

    def is_shown(self):
        return bool(self.results)

    def use(self):
        self.written.append(super().use())
        return self.written[-1]

    def attempt(self, who, key=None):
        if who in self.users():
            self.team.request(who, 'GET', self.route)
        else:
            self.team.does(who, 'wrap', '--key', self.key, input='text')

    def is_readable(self, who, value):
        try:
            return self.team.request(who, 'GET', f'{self.route}?version={value[1]}')['data'] == value[0]
        except Failed as failure:
            if not is_final(failure):
                raise
        return False

    def attempt_retired(self, who, key=None):
        if not any(self.is_readable(who, value) for value in self.retired):
            raise Failed(404, 'none of the values that have ended can be read', who)

    def rotate(self, admin):
        Key.rotate(self, admin)
        self.team.restart_agent(self.user)  # It would go on writing under the former version for a while.

    def retire_kv_key(self, admin):
        """The product refuses while a secret needs that version, as it may again after a restore."""
        if self.is_readable(self.user, self.written[0]):
            self.destroy_versions(admin, [1])
        command = 'key', 'rotate', '--key', self.key, '--min-version', '2'
        self.team.does(admin, *command, *self.team.approval(admin, *command))

    def end_values(self, values):
        self.results = [value for value in self.results if value not in values]
        self.retired += values
        self.recoverable += values

    def remove(self, admin):
        self.call('DELETE', 'secret/metadata/' + self.name)

    def destroy_versions(self, admin, versions):
        self.call('PUT', 'secret/destroy/' + self.name, versions=versions)

    def overwrite(self):
        """Returns the new value, which is the only one that the secret keeps."""
        self.call('PUT', 'secret/metadata/' + self.name, max_versions=1)
        return self.use()

    def restore_value(self, value, backups, *options):
        """Returns the version under which the value has come back."""
        done = restore_secret(self.team, self.reader, self.label, '--version', str(value[1]), '--from', backups,
                              *options)
        if done.returncode:
            raise Failed(done.returncode, f'{self.reader}: kv restore {self.label}\n{said(done)}', self.reader)
        found = self.team.request(self.reader, 'GET', self.route)
        if found['data'] != value[0]:
            raise Failed(1, f'`kv restore --version {value[1]}` gives {found["data"]} instead of {value[0]}')
        return found['metadata']['version']


BYSTANDERS = {
    'live-bystander': (ThresholdCipher, '--type aes256_gcm'),
    'deleted-bystander': (ThresholdCipher, '--type aes256_gcm'),
    'removed-bystander': (KvValues, ''),
    'sole-replica': (Cipher, '--type aes256_gcm --replicas 1'),  # The loss of its host calls for a partial restore.
}
UNDO_THINGS = {
    'reshared-cipher': (ResharedCipher, '--type aes256_gcm --threshold 2'),
    'reshared-application-key': (ResharedApplicationKey, '--type aes256_gcm --grant ' + policy('encryption')),
    'shared-secret': (SharedSecret, '-k 2 -n 4'),
    'shared-unlinkable-secret': (SharedUnlinkableSecret, '-k 2 -n 4 --unlinkable'),
    'narrowed-owners-key': (NarrowedOwnersKey, '--type aes256_gcm'),
    'transit-name': (TransitName, ''),
    'one-agents-name': (OneAgentsName, ''),
    'replaced-secret': (ReplacedSecret, ''),
    'kv-values': (KvValues, ''),
    **BYSTANDERS,
}
