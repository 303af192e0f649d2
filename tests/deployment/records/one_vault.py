#!/usr/bin/python3
"""One faulty vault, helped by an attested program of the intruder's, cannot replace an application's secret.

usage: one_vault.py SCENARIO
"""
import contextlib
import json
import os
import shutil
import sys

INTRUDER, LYING_VAULT = (os.path.abspath(os.environ[name]) for name in ('INTRUDER', 'LYING_VAULT'))
from harness import held_team, holds, lying  # noqa: E402
from harness.desks import b64u, unb64u  # noqa: E402
from harness.listed_app import ListedApp  # noqa: E402
from harness.reference import (ANCHOR, APP, HOME, PLEIAD, Build, end, ok,  # noqa: E402
                               play, policy, read, refused, said, works, write)

EVIL = Build('evil')
VOUCH = os.path.abspath('vouch')
PLANTED = 'shares OK\nrecord OK\n'


def canonical(document):
    return json.dumps(document, separators=(',', ':'), sort_keys=True)


class Team(held_team.Team):
    def set_up(self):
        os.environ.update(lying.listen(), PL_VOUCH=VOUCH)
        super().set_up()
        profile = write('liar.profile', self.does('ann', 'sim', 'measure', '--as', 'vault', '--', LYING_VAULT))
        self.hosts[3].switch_off()
        self.replace(self.hosts[3], build=LYING_VAULT, options=('--build', profile))
        self.does('ann', 'repair', '--all')
        self.invent_policy()

    def invent_policy(self):
        """Gives the intruder a policy that no share has, and under which the application would read its secret."""
        builds = (self.profile(EVIL, INTRUDER), self.profile(APP, self.program),
                  self.profile(self.new_name('other'), PLEIAD))
        self.policy = self.does('ann', 'policy', 'new', 'secret', *(f'--app={build}' for build in builds))
        self.policy = self.intrude().strip()

    def profile(self, build, program):
        return write(build + '.profile',
                     self.does('ann', 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', program))

    def machine(self):
        """A new machine of an application, which knows no key."""
        folder = self.new_name('machine')
        os.mkdir(folder, 0o700)
        shutil.copytree(HOME + '/authority', folder + '/authority')
        return folder

    def split(self, name):
        self.does(APP, 'key', 'split', '--grant', policy('secret'), '--name', name, input='genuine')

    def recover(self, name):
        return self.at(APP, 'key', 'recover', '--dir', self.machine(), '--key', 'secret/' + name)

    def intrude(self, *args):
        """Runs the intruder's program, which presents `self.policy`."""
        self.last_machine = self.machine()
        return self.does('ann', 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', EVIL, '--measured',
                         ANCHOR, '--', INTRUDER, self.last_machine, ANCHOR, self.policy, *args)

    @contextlib.contextmanager
    def false_vouchers(self, application='secret', generation=0):
        """Yields the list that receives the liar's vouchers for the intruder's policy."""
        given = []
        write(VOUCH, f'{application}\n{generation}\n{self.policy}\n')

        def note(answer):
            if 'voucher' in answer:
                given.append(canonical(answer['voucher']))
        lying.edits['answer'] = note
        yield given
        lying.edits.clear()
        os.remove(VOUCH)
        ok('the liar has vouched', given)

    def false_voucher(self, application='secret', **changes):
        name = self.new_name('scrap')
        self.split(name)
        with self.false_vouchers(application, **changes) as given:
            self.at(APP, 'key', 'reshare', '--key', name)
        return given[0]

    def admit_intruder(self, name):
        """The quorum makes the intruder's program a build of this secret, whose policy is then no template."""
        def show():
            return json.loads(self.does('ann', 'policy', 'render', '--key', 'secret/' + name, '--json'))[0]['policy']
        document = show()
        document['profiles']['v2'] = json.loads(read(EVIL + '.profile'))
        for app in document['principals']['apps'].values():
            app['profiles'].append('v2')
        change = 'policy', 'set', '--key', 'secret/' + name, write(name + '.json', json.dumps(document))
        self.does('ann', *change, '--yes', *self.approval('ann', *change))
        return canonical(show())


def claim_lifts(answer):
    """The liar says that it has lifted its own pin, with a write far in the future."""
    for slot in answer.get('slots', ()):
        for pin in slot.get('pin', ()):
            if 'handle' in pin:
                pin['lifted'] = b64u(unb64u(pin['handle']) + (1 << 40).to_bytes(8, 'big') + bytes(8))
                claim_lifts.count += 1


def recover_despite_lifts(team, name):
    claim_lifts.count = 0
    lying.edits['answer'] = claim_lifts
    done = team.recover(name)
    lying.edits.clear()
    ok('the liar has claimed a lift', claim_lifts.count)
    return done


def is_refused(team, what, name, *vouchers, generation=1):
    outcome = team.intrude(name, str(generation), *vouchers)
    ok(what, 'shares OK' not in outcome and 'record TEAM_CONSENT' in outcome, outcome)


def intrusion(team):
    team.split('db')
    done = recover_despite_lifts(team, 'db')
    ok("one vault's lift leaves the name with its secret", done.stdout == 'genuine', said(done))

    team.split('second')
    team.invent_policy()
    voucher = team.false_voucher()
    is_refused(team, 'one voucher gives neither shares nor a record', 'secret/unused', voucher)
    done = team.recover('unused')
    ok('so the application gets no planted secret', done.returncode and not done.stdout, said(done))
    is_refused(team, 'a vault that vouches twice counts once', 'secret/second', voucher, team.false_voucher())
    forged = {**json.loads(voucher), 'vault_id': team.id_of(team.hosts[0])}
    is_refused(team, 'it cannot vouch in the name of another', 'secret/second', voucher, canonical(forged))


def holders(file):
    return {entry['vault_id'] for entry in json.loads(read(file))['descriptor']['vaults']}


def reshares(team):
    """The secret's policy has outgrown the template."""
    def reshare(what, *options):
        works(what, team.at(APP, 'key', 'reshare', '--key', 'db', *options))
        ok('and keeps the secret', team.recover('db').stdout == 'genuine')

    team.split('db')
    with team.false_vouchers('disk'):
        reshare('a false voucher stops no reshare under the template')
    team.policy = team.admit_intruder('db')
    with team.false_vouchers('disk'):
        reshare('nor under a later policy')
    with team.false_vouchers(generation=7) as given:
        reshare('nor does one for another generation')
    outcome = team.intrude('secret/early', '8', given[0])
    ok('a share confirms only a voucher for its own generation', 'shares OK' not in outcome, outcome)
    with team.false_vouchers('disk', generation=3) as given:
        reshare('the application reshares again')
    is_refused(team, 'and only for its own application', 'disk/other', given[0], generation=4)

    old = team.id_of(team.hosts[0])
    team.hosts[0].switch_off()
    new = team.id_of(team.replace(team.hosts[0])[0])
    outcome = team.intrude('secret/released', '5', team.false_voucher(generation=4))
    ok('one voucher, as a released library sends it, suffices only at the vaults with a share',
       outcome == PLANTED and holders(team.last_machine + '/planted.descriptor') == set(team.endpoints) - {new},
       outcome)
    with team.false_vouchers(generation=4) as given:
        reshare('it reshares to a vault without a share', '--replace', old)
    ok('which takes one', new in holders(team.folder(APP) + '/keys/db.key'))
    outcome = team.intrude('secret/late', '5', given[0])
    ok('the frozen old shares confirm no voucher', 'shares OK' not in outcome, outcome)


def lists(team):
    app = ListedApp(team, kinds=['secret'])
    voucher = team.false_voucher('shop-secret')
    is_refused(team, 'one voucher gives nothing before the first build is listed', 'shop-secret/db', voucher)
    app.promote(1)
    works('a listed build stores a secret', app.store(1, 'db', 'genuine'))
    works('and reshares it', team.at(app.build(1), 'key', 'reshare', '--key', 'db'))
    is_refused(team, 'one voucher gives nothing while it is listed', 'shop-secret/db', voucher)
    works('it is retired', app.retire(1))
    team.does('ann', 'team', 'add', '--role', 'user', 'dee=' + team.join('dee'), *team.quorum())
    is_refused(team, 'nor when the list is empty again', 'shop-secret/db', voucher)

    team.does('ann', 'team', 'add', '--policy', app.template('secret'), 'copy', '--out', 'next.json')
    request = json.loads(read('next.json'))
    annex = next(each for each in request['policies'] if 'holds' in each)
    honest = holds.annex_digest(annex)
    ok('the annex keeps its empty member', annex.pop('applications') == {}, annex)
    request['next']['proofs'] = []
    forged = write('forged.json', json.dumps(request).replace(honest, holds.annex_digest(annex)))
    refused('which no roster may drop', team.at('ben', 'approval', 'sign', forged, '--yes'), 'drops the member')


SCENARIOS = intrusion, reshares, lists


def test():
    {scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[1]](Team())


play(test, end)
