"""The shell blocks of the deployment guides run as they stand, on the hosts of harness/hosts.py."""
import os
import pty
import re
from types import SimpleNamespace

from harness import ROOT
from harness.updates import all_serve, status

from harness.custodians import ok, read, roster, said, until, write
from harness.agents import path
from harness.hosts import journal, lose, make_site, must, on, power_on, shell

from harness.reference import Reference
from harness.maintainer import Service, eventually, is_safe

GUIDES = 'deployment', 'operate', 'recover'
# An update waits for a colleague only if a person has typed it, so this script repeats it.
QUORUM = '''quorum() {
    "$@" || PLEIAD_HOME=ben pleiad approve
    "$@"
}
'''
HOSTS = ['host1', 'host2', 'host3', 'host4', 'spare', 'test-host']
BEN, CY = (SimpleNamespace(env={'PLEIAD_HOME': who}) for who in ('ben', 'cy'))


def guides():
    return ''.join(read(os.path.join(ROOT, 'docs', 'guides', name + '.md')) for name in GUIDES)


def follow(section, number=0, person=None, awaits_quorum=False):
    """Runs a block of the guide at a terminal, where the user answers yes.

    With `awaits_quorum`, one of its commands must stop and ask for a second signature, and the user types the rest."""
    text = re.search(rf'^## {section}\n(.*?)(^##? |\Z)', guides(), re.M | re.S)[1]
    block = re.findall(r'^```sh\n(.*?)^```', text, re.M | re.S)[number]
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b'yes\n' * 8)
    script = QUORUM + re.sub(r'^(?=pleiad constellation update .* --run )', 'quorum ', block, flags=re.M)
    script = re.sub('approval sign|pleiad approve', r'\g<0> --yes', script)  # They ask at the controlling terminal.
    script = script.replace('approve --yes\n', 'approve --yes "$(pleiad approve --json | jq -r .[0].id)"\n')
    done = shell('set +e\n' * awaits_quorum + script, person and person.env, stdin=terminal)
    os.close(keyboard)
    os.close(terminal)
    if ('waits until' not in done.stderr) if awaits_quorum else done.returncode:
        logs = '\n'.join(line[:240] for host in HOSTS[:4] for line in journal(host).splitlines()[-6:])
        raise RuntimeError(block + done.stdout + done.stderr + logs)
    return block, done


class Team(Reference):
    """The folders of the people and the maintainer."""

    def set_up(self):
        self.folders.update({who: who for who in ('ben', 'cy', 'maintainer')})

    def colleague(self, admin):
        """Cy signs Ben's request, because Ben makes one only when Ann has lost her key."""
        return 'ben' if admin == 'ann' else 'cy'

    def sign(self, request, signed):
        self.does('ben', 'approval', 'sign', request, '--yes', '--out', signed)
        return signed


class Hosts:
    """The steps that year.py takes."""

    def __init__(self):
        self.releases, self.team = 0, Team()
        make_site(HOSTS)
        os.environ['PLEIAD_PASSPHRASE_FILE'] = write(path('passphrase'), 'a long passphrase\n', 0o600)

    def set_up(self, custodians):
        """tests/deployment/hosts/founding.py follows the guide's set-up. Here the custodians are other people."""
        must('for who in ben cy; do pleiad identity new --out $who.pem; done;'
             'pleiad team init ann --admin ben=ben.pem.pub --admin cy=cy.pem.pub')
        self.team.does('ann', 'team', 'add', *(custodian.reply() for custodian in custodians), '--sign-with', 'ben.pem')
        must('pleiad constellation add host1 host2 host3 host4 --ssh --out vaults.json;'
             'pleiad team invite > invitation.json')
        self.team.does('ben', 'join', 'invitation.json', '--identity', 'ben.pem')
        self.team.does('ben', 'approve', 'vaults.json', '--yes')
        write('invitation.json', self.team.does('ben', 'team', 'invite'))
        self.team.does('ann', 'join', 'invitation.json')
        self.team.does('cy', 'join', 'invitation.json', '--identity', 'cy.pem')
        for custodian in custodians:
            custodian.join()
        must(re.search('`(ssh test-host pleiad tpm key.*)`', guides())[1])
        must("echo 'a secret' > secret; pleiad key split --name db -k 2 -n 4 < secret;"
             'pleiad key create --type ed25519 --name release; pleiad team anchor > first-anchor.json')
        self.install_maintainer()
        follow('Back up and monitor')

    def install_maintainer(self):
        self.change_team('ann', 'add', '--role=maintainer', 'keeper=' + self.team.join('maintainer'))
        self.maintainer = Service(self.team, '--backup=maintained')
        self.await_maintainer('the maintainer starts, and all is backed up')

    def await_maintainer(self, what):
        ok(what, eventually(lambda: is_safe(self.team)), said(self.team.at('ann', 'status')), self.maintainer.log())

    def change_team(self, admin, *args):
        self.team.does(admin, 'team', 'apply', self.team.approval(admin, 'team', *args)[1])

    def release(self):
        self.releases += 1
        write('archive', str(self.releases))
        on(['test-host'], 'power-off TERM; apt-get && power-on')

    def update(self):
        self.release()
        block, done = follow('Update')
        ok('it took two commands for all hosts', len(block.splitlines()) == 2 and done.stderr.count('updating') == 4)
        ok('an opened vault has its metrics',
           'pleiad_log_' in must('ssh host1 curl --noproxy 127.0.0.1 -s 127.0.0.1:9443/metrics'))

    def power_cut(self):
        on(HOSTS[:4], 'power-off KILL')
        power_on(*HOSTS[:4])

    def surprise(self, count):
        self.release()
        on(HOSTS[:count], 'power-off TERM; apt-get')
        power_on(*HOSTS[:count])

    def accept(self):
        follow('Update')

    def open_locked(self, first, second):
        follow('Open several locked vaults')
        self.team.does('ben', 'join', 'invitation.json')
        os.replace(self.team.sign('roster.json', 'signed-roster.json'), 'roster.json')
        follow('Open several locked vaults', 1, first)
        follow('Open several locked vaults', 1, second)

    def new_laptop(self):
        ok('Ann has no enrolment key left', not any(name.endswith('ca.key') for name in os.listdir('.pleiad')))

    def replace_one(self):
        lose('host2')
        follow('Replace lost hosts', 0, BEN, awaits_quorum=True)
        follow('Replace lost hosts', 1, CY)
        self.await_maintainer('the maintainer fills the new vault')
        self.check_lost_host()

    def replace_two(self):
        lose('host1', 'host3')
        must('rm -f request.json')
        follow('Replace lost hosts', 2)
        self.team.does('ben', 'approve', 'request.json', '--yes')
        self.await_maintainer('the maintainer fills both new vaults')

    def back_up(self):
        self.await_maintainer('the maintainer has backed up everything')
        must('rm -rf backups; cp -r maintained backups; pleiad constellation backup --verify backups')

    def restore(self, first, second):
        """tests/deployment/hosts/disaster.py follows the guide, in which the administrators are the custodians."""
        lose(*HOSTS[:4])
        self.team.does('ann', 'restore', 'backups', '--ssh', '--yes')
        self.team.does('ben', 'approve', 'restore.json', '--yes')
        for custodian in first, second:
            done = custodian.at('restore', '--open', 'restore.json', '--yes')
            ok('a custodian sends their parts', done.returncode == 0, said(done))
        self.team.does('ann', 'restore', 'backups')
        self.team.does('ben', 'approve', 'restore.json', '--yes')
        self.await_maintainer('the maintainer backs up the restored vaults')

    def check_lost_host(self):
        on(['spare'], 'power-off TERM; rm -r state chip etc/pleiad units var')
        must('mv lost-host2/pleiad spare/etc; rm -r lost-host2/var/log; mv lost-host2/* spare')
        on(['spare'], 'power-on')
        refusals = until(lambda: shell('grep \'"witness"\' | tail -n 3 | grep -v cosigns',
                                       input=journal('spare')).stdout)
        done = shell('pleiad vault status spare:8443')
        ok('the lost host does not serve when it comes back', refusals and 'WITNESSES_AWAITED' in done.stderr, done)
        on(['spare'], 'power-off TERM')

    def check_end(self):
        ok('the quorum is still two', roster()['quorum'] == 2, roster())
        ok('the maintainer has run throughout', self.maintainer.process.poll() is None, self.maintainer.log())
        ok('the four hosts serve', all_serve() and sorted(v['endpoint'] for v in status()) ==
           [host + ':8443' for host in HOSTS[:4]], status())
        done = shell('pleiad key recover --key db | cmp - secret; pleiad key public --key release > release.pem;'
                     'pleiad sign --key release --format raw secret > raw;'
                     'openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in secret -sigfile raw')
        ok("the guide's keys work, and OpenSSL verifies a signature", done.returncode == 0, done)
        done = shell('mkdir -m 700 bare; cp -r .pleiad/roots bare;'
                     'pleiad sign --dir bare --anchor first-anchor.json --identity .pleiad/identity.pem'
                     ' --key .pleiad/keys/release.key --format raw secret > raw;'
                     'openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in secret -sigfile raw')
        ok('the first anchor finds the current vaults', done.returncode == 0, done)
        before = must('cat .pleiad/*.json')
        for address in 'spare', 'host3:1', 'host7':
            done = shell('pleiad constellation add ' + address)
            ok(f'the wrong address {address} is named, and changes nothing',
               done.returncode and address in done.stderr and must('cat .pleiad/*.json') == before, done)
