#!/usr/bin/python3
"""Restrictions reach every generation of an application's shares.

usage: generations.py PART...
"""
import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import time

from harness.reference import ANCHOR, APP, HOME, PLEIAD, Build, Reference, end, ok, play, policy, read, said, write
from harness.constellation import vaults
from harness.agents import must

V2 = Build('v2')
LEASE_S = 61


class Team(Reference):
    def format(self, name, build=APP, template=policy('disk')):
        self.does(build, 'luks', 'format', '--grant', template, '--name', name, '--size', '17', name + '.img')
        must('cp', '--sparse=always', name + '.img', name + '.old')

    def opens(self, file, build=APP):
        return self.at(build, 'luks', 'open', file).returncode == 0

    def by_quorum(self, *command):
        return self.at('ann', *command, *self.approval('ann', *command))

    def review(self, keys, build=V2):
        write('next.profile', self.does('ann', 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', PLEIAD))
        self.does('ann', 'profile', 'stage', '--key', keys, '--app', APP, '--name', build, 'next.profile')
        self.does('ann', 'profile', 'review', '--key', keys, '--out', 'review', build)

    def promote(self, keys, build=V2):
        self.review(keys, build)
        return self.by_quorum('profile', 'promote', '--key', keys, '--reviewed', 'review', build)

    def advises(self, text):
        return any(text in piece['text'] for piece in self.status()['advice'])

    def advice_on(self, name):
        return ' '.join(piece['text'] for piece in self.status()['advice'] if piece['text'].startswith(name))

    def command(self, program, *args):
        return [PLEIAD, 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', APP, '--measured', ANCHOR,
                '--', program, *args, '--anchor', ANCHOR, '--dir', self.folder(APP)]


def fails(what, done, text):
    ok(what, done.returncode and text in said(done), said(done))


def succeeds(what, done, *more):
    ok(what, done.returncode == 0 and all(more), said(done))


def restrictions(team):
    team.format('a')
    ok('the list of keys names a disk', 'disk/a-' in team.does('ann', 'key', 'list'))
    succeeds('a build is promoted for a disk that nobody has tracked', team.promote('disk/a'))
    succeeds('it reshares, although the template does not admit it', team.at(V2, 'luks', 'reshare', 'a.img'))
    retire = 'profile', 'retire', 'billing-v1', '--key'
    succeeds('a retirement reaches the earlier shares', team.at('cy', *retire, 'a.img'),
             not team.opens('a.old'), team.opens('a.img', V2))
    ok('the status reports the template', team.advises('admits the retired build billing-v1'))
    succeeds('a freeze through a snapshot reaches the later shares', team.at('ben', 'key', 'freeze', '--key', 'a.old'),
             not team.opens('a.img', V2))
    fails('a frozen key is not reshared', team.at(V2, 'luks', 'reshare', 'a.img'), 'unfreeze it first')
    fails('a snapshot does not unfreeze its shares', team.by_quorum('key', 'unfreeze', '--key', 'a.old'), 'replaced')
    succeeds('one folder of requests deletes both generations', team.by_quorum('key', 'delete', '--key', 'disk/a'),
             team.does('ann', 'key', 'status', '--key', 'a.old').count('deleted') == 4)


def leftovers(team):
    team.format('b')
    team.does(APP, 'luks', 'reshare', 'b.img')
    ok('the reshare freezes the earlier shares', not team.opens('b.old') and team.opens('b.img'))
    team.does('ann', 'repair', '--all')
    ok('a repair keeps them', team.does('ann', 'key', 'status', '--key', 'b.old').count('frozen') == 4)
    fails('they are kept until a backup has the new ones',
          team.at('ann', 'key', 'delete', '--key', '*@*', '--out', 'early'), 'NAME_UNKNOWN')
    team.does('ann', 'constellation', 'backup', 'backups')
    ok('the status then advises a repair', team.advises('a repair deletes them'))
    succeeds('in which the maintainer deletes them, and leaves the disk alone',
             team.at('maintainer', 'repair', '--all'),
             team.does('ann', 'key', 'status', '--key', 'b.old').count('deleted') == 4, team.opens('b.img'))
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--name', 'b', '--size', '17', 'twin.img')
    fails('a name that fits two disks selects neither', team.at('ann', 'key', 'freeze', '--key', 'disk/b'), 'disk/b-')
    team.format('c')
    team.does(APP, 'luks', 'reshare', 'c.img')
    fails('a deletion through a snapshot only freezes the later shares',
          team.by_quorum('key', 'delete', '--key', 'c.old'), 'it may be in use')
    ok('and no other disk', not team.opens('c.img') and team.opens('b.img'))
    succeeds('so nothing is lost', team.by_quorum('key', 'unfreeze', '--key', 'c.img'), team.opens('c.img'))


def templates(team):
    team.format('d')
    succeeds('one folder promotes a build for all disks', team.promote('disk/*'),
             *(team.opens(name + '.img', V2) for name in ('b', 'twin', 'c', 'd')))
    team.does(V2, 'luks', 'reshare', 'd.img')
    fails('a retirement through a snapshot names the later shares',
          team.at('ann', 'profile', 'retire', '--key', 'd.old', 'billing-v1'), 'generation 1, which is disk/d-')
    succeeds('--all includes disks', team.at('ann', 'profile', 'retire', '--all', '--yes', 'billing-v1'),
             not team.opens('d.img'), not team.opens('twin.img'), not team.advises('retired build'))
    fails('the retired build cannot reshare', team.at(APP, 'luks', 'reshare', 'd.img'), 'denied')
    fails('nor create a disk under the first template',
          team.at(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'x.img'), 'retired')
    team.format('e', V2, glob.glob('*/disk.template')[0])
    ok("only the new build opens a disk of the next template", team.opens('e.img', V2) and not team.opens('e.img'))


def compromised(team):
    team.format('first')
    team.does('ann', 'profile', 'retire', '--key', 'disk/*', '--yes', 'billing-v1')
    succeeds('a build is promoted while the template still admits a retired one', team.promote('disk/*'))
    template = glob.glob('*/disk.template')[0]
    team.format('second', V2, template)
    ok('the new template omits the retired build', team.opens('second.img', V2) and not team.opens('second.img'))


def late(team):
    team.format('late1')
    team.promote('disk/late1')
    team.format('late2')
    again = team.at('ann', 'profile', 'promote', '--key', 'disk/late*', '--reviewed', 'review', V2)
    fails('a promotion names a disk that is newer than its review', again, 'disk/late2-')
    for name, is_last in ('late1', False), ('late2', True):
        done = team.at('ann', 'profile', 'retire', '--key', f'disk/{name}*', '--yes', 'billing-v1')
        succeeds(f'a retirement warns only of a last build: {name}', done, ('last build' in said(done)) == is_last)


def during_upgrade(team):
    def create(name, template):
        team.does(APP, 'key', 'create', '--type=ed25519', '--name', name, '--grant', template)

    def signs(build, name):
        return team.at(build, 'sign', '--key', name).returncode == 0

    keys = '--key', 'signing/*'
    create('early', policy('signing'))
    team.review('signing/*')
    promote = 'profile', 'promote', *keys, '--reviewed', 'review', V2
    signed = team.approval('ann', *promote)
    create('missed', policy('signing'))
    fails('a promotion fails for a key that was created meanwhile', team.at('ann', *promote, *signed), 'signing/missed')
    ok('the other keys get the build', signs(V2, 'early') and not signs(V2, 'missed'))
    ok('the status names that key', 'stage --key signing/missed' in team.advice_on('signing/missed:'))
    succeeds('until it is promoted', team.promote('signing/missed'), not team.advises('cannot use it'))
    ok('its access lists both builds', 'builds billing-v1, v2' in team.does('ann', 'key', 'access', *keys))

    team.does('ann', 'profile', 'retire', '--key', 'signing/early,signing/missed', '--yes', 'billing-v1')
    create('kept', signed[1].removesuffix('.signed') + '/signing.template')
    team.does('ann', 'team', 'add', '--policy', HOME + '/signing.template', 'signing', *team.quorum())
    remedy = re.search('`pleiad (profile retire .*?)`', team.advice_on('signing/kept:'))
    ok('the status names a key that has kept a retired build', remedy and signs(APP, 'kept'))
    succeeds('and its remedy works', team.at('ben', *remedy[1].split()), not signs(APP, 'kept'), signs(V2, 'kept'),
             not team.advises('build'))
    for key in 'signing/*', 'signing/kept':
        retire = 'profile', 'retire', '--yes', '--key', key
        succeeds(f'a retirement from {key} can be repeated', team.at('cy', *retire, 'billing-v1'))
        fails('a mistyped one fails', team.at('cy', *retire, 'billing-vl'), 'no record of retiring')


def vouchers(team):
    """Two disks keep a build that is retired from a third, as shares without a record would."""
    for name in 'known', 'kept', 'begun':
        team.format(name)
        team.promote('disk/' + name)
    succeeds('a build reshares with a voucher', team.at(APP, 'luks', 'reshare', 'kept.img'))
    process = run_until(team, 'begun.img.token0.next.journal', 'luks', 'reshare', 'begun.img')
    team.does('ann', 'profile', 'retire', '--key', 'disk/known', 'billing-v1')
    if process:
        os.killpg(process.pid, signal.SIGCONT)
    ok('its retirement ends a voucher that it has' + ' # SKIP the reshare came first' * (not process),
       not process or process.wait())
    fails('and it gets no other', team.at(APP, 'luks', 'reshare', 'kept.img'), 'no vault vouches')
    for number in [vault['number'] for vault in vaults().values()]:
        team.does('ann', 'dev', 'up', '--replace', str(number))
        team.at('ann', 'repair', '--all')
        team.does(V2, 'luks', 'open', 'kept.img')  # the application learns the new address
    fails('nor from the successors of all vaults', team.at(APP, 'luks', 'reshare', 'kept.img'), 'no vault vouches')
    succeeds('the new build still reshares', team.at(V2, 'luks', 'reshare', 'kept.img'))
    team.promote('disk/known', APP)
    succeeds('a promotion undoes the retirement', team.at(APP, 'luks', 'reshare', 'kept.img'))


def missed_vault(team):
    team.format('half')
    pid = next(iter(vaults().values()))['vault_pid']
    os.kill(pid, signal.SIGSTOP)
    team.at('ann', 'key', 'freeze', '--key', 'half.img', '--deadline=2000')
    os.kill(pid, signal.SIGCONT)
    ok('the status reports a freeze that has missed a vault',
       team.advises('has missed a vault'), team.status()['advice'])
    team.at('ann', 'repair', '--all')
    ok('a repair finishes it', team.does('ann', 'key', 'status', '--key', 'half.img').count('frozen') == 4)
    unfreeze = 'key', 'unfreeze', '--key', 'half.img'
    signed = team.approval('ann', *unfreeze)
    os.kill(pid, signal.SIGSTOP)
    team.at('ann', *unfreeze, *signed, '--deadline=2000')
    os.kill(pid, signal.SIGCONT)
    team.at('ann', 'repair', '--all')
    ok('but does not undo an unfreeze that has missed a vault', team.opens('half.img'))


def secrets(team):
    for name, made, key in ('outside', ['--descriptor', 'outside.key'], 'outside.key'), ('named', [], 'named'):
        team.does(APP, 'key', 'split', '--grant', policy('secret'), '--name', name, *made, input='text')
        old = write(name + '.old', read(key if made else f'{team.folder(APP)}/keys/{key}.key'))
        succeeds(f'a build is promoted for the {name} secret', team.promote('secret/' + name))
        team.does(V2, 'key', 'reshare', '--key', key)
        succeeds('a retirement reaches its earlier shares',
                 team.at('ben', 'profile', 'retire', '--key', 'secret/' + name, 'billing-v1'),
                 team.at(APP, 'key', 'recover', '--key', old).returncode,
                 team.does(V2, 'key', 'recover', '--key', key) == 'text')
        fails('a descriptor from a pipe gets the true cause',
              team.at(APP, 'key', 'recover', '--key=/dev/stdin', input=read(old)), 'frozen')
        if not made:
            request = team.approval('ann', 'key', 'delete', '--key', 'secret/' + name)[1]
            shown = team.at('ben', 'approval', 'show', request)
            succeeds('a request calls it by its application', shown, 'secret/named' in shown.stdout)
        succeeds('and so does a deletion', team.by_quorum('key', 'delete', '--key', 'secret/' + name),
                 team.does('ann', 'key', 'status', '--key', old).count('deleted') == 4)


def run_until(team, file, *args):
    """Starts a command of the application, and stops it as soon as it has written this file."""
    process = subprocess.Popen(team.command(PLEIAD, *args), start_new_session=True,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while not os.path.exists(file):
        if process.poll() is not None:
            return None
    os.killpg(process.pid, signal.SIGSTOP)
    return process


def kill_at(team, file, *args):
    if process := run_until(team, file, *args):
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def races(team):
    for suffix in 'next.journal', 'next.new', 'next':
        for then in signal.SIGCONT, signal.SIGKILL:
            name = team.new_name('race')
            team.format(name)
            process = run_until(team, f'{name}.img.token0.{suffix}', 'luks', 'reshare', name + '.img')
            team.at('ann', 'repair', '--all')
            usable = team.opens(name + '.img')
            frozen = team.at('ann', 'key', 'freeze', '--key', name + '.old')
            if process:
                os.killpg(process.pid, then)
                process.wait()
            team.at(APP, 'luks', 'reshare', name + '.img')
            if 'a reshare is under way' in frozen.stderr:
                frozen = team.at('ann', 'key', 'freeze', '--key', name + '.old')
            status = team.status()
            succeeds(f'no share outlasts a freeze at {suffix} with {then.name}', frozen, usable,
                     not team.opens(name + '.img'), status['unaccounted'] == 0,
                     all(item['verdict'] == 'suspended' for item in status['items'] if 'race' in item['name']))


def overtaken(team):
    """A freeze of many disks is stopped after it has taken its inventory, and its last disk is reshared."""
    for name in 'many1', 'many2', 'many3', 'many4':
        team.format(name)
    freeze = 'key', 'freeze', '--yes', *(f'--key=disk/many{i}' for i in (1, 2, 3, 4))
    process = subprocess.Popen([PLEIAD, *freeze, '--dir', HOME], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    while process.poll() is None:
        process.send_signal(signal.SIGSTOP)
        if not team.opens('many2.img'):
            break
        process.send_signal(signal.SIGCONT)
        time.sleep(0.02)
    reshared = team.at(APP, 'luks', 'reshare', 'many4.img').returncode == 0
    process.send_signal(signal.SIGCONT)
    errors = process.communicate()[1]
    ok('a freeze of many disks notices a reshare' + ' # SKIP the freeze came first' * (not reshared),
       not reshared or process.returncode and b'new shares have appeared' in errors, errors)
    succeeds('and reaches it when it is repeated', team.at('ann', *freeze), not team.opens('many4.img'))


def interrupted(team):
    shutil.copytree(HOME + '/authority', 'second/authority')
    for suffix, resumes in ('key', False), ('key.new', True), ('key.new', False):
        name = team.new_name('token')
        split = 'key', 'split', '--grant', policy('secret'), '--name', name, '--generate=16'
        kill_at(team, f'{team.folder(APP)}/keys/{name}.{suffix}', *split)
        if resumes:
            team.at(APP, *split)
        used = team.at(APP, 'key', 'recover', '--key', name).stdout
        while 'its lease ends' in team.at(APP, *split, '--dir=second').stderr and not used:
            time.sleep(5)
        again = team.at(APP, *split)
        found = {team.does(APP, 'key', 'recover', '--key', name, *where) for where in ([], ['--dir=second'])}
        ok(f'two machines have one secret after a kill at {suffix}' + ' and a restart' * resumes,
           len((found | {used}) - {''}) == 1 and 'FILE_EXISTS' not in again.stderr, said(again))


def interrupted_reshares(team):
    restrictions = {'frozen': ('key', 'freeze'), 'retired': ('profile', 'retire', '--yes', 'billing-v1')}
    for name in *restrictions, 'resumed':
        file = f'{team.folder(APP)}/keys/{name}.key'
        team.does(APP, 'key', 'split', '--grant', policy('secret'), '--name', name, input='text')
        kill_at(team, file + '.next' + '.new' * (name == 'resumed'), 'key', 'reshare', '--key', name)
        write(name + '.next', read(file + '.next' * os.path.exists(file + '.next')))
    succeeds('a reshare that was killed before the activation is repeated',
             team.at(APP, 'key', 'reshare', '--key=resumed'),
             team.does(APP, 'key', 'recover', '--key=resumed') == 'text', not glob.glob(file + '.claimed-*'))
    time.sleep(LEASE_S)
    for name, command in restrictions.items():
        succeeds(f"a killed reshare's shares are {name} too", team.at('ann', *command, '--key', 'secret/' + name),
                 team.at(APP, 'key', 'recover', '--key=/dev/stdin', input=read(name + '.next')).returncode)


def false_successor(team):
    team.does(APP, 'key', 'split', '--grant', policy('secret'), '--name=real', '--descriptor=real.key', input='text')
    label = next(item['name'] for item in team.status()['items'] if '/real' in item['name'])
    team.does('cy', 'key', 'split', '--name=real', '--descriptor=false.key', input='other')
    team.does('cy', 'key', 'reshare', '--key=false.key')
    team.does('cy', 'key', 'track', 'false.key', '--name', label)
    names = [item['name'] for item in team.status()['items']]
    ok("an administrator's secret does not replace an application's", not {label, label + '@0'} & set(names), names)


def twins(team):
    def names():
        return {item['name'] for item in team.status()['items'] if '/twin' in item['name']}

    split = 'key', 'split', '--grant', policy('secret'), '--name=twin'
    team.does(APP, *split, '--descriptor=first.key', input='first')
    label, = names()
    done = team.at(APP, *split, '--descriptor=second.key', input='second')
    succeeds('a split warns that a descriptor file has its own secret', done, 'gets another one' in done.stderr)
    other, = names() - {label}
    team.does(APP, 'key', 'reshare', '--key=second.key')
    team.does('cy', 'key', 'track', other, '--remove', '--out=second.copy')
    team.does('cy', 'key', 'track', 'second.copy', '--name', label)
    ok("a label does not make one of an application's secrets the other's old generation",
       label + '@0' not in names(), names())
    team.does('cy', 'key', 'freeze', '--key=first.key')
    team.does('ann', 'constellation', 'backup', 'backups')
    fails('and not even a freeze has it deleted as one',
          team.at('ann', 'key', 'delete', '--key', 'secret/twin*@*', '--out', 'unused'), 'NAME_UNKNOWN')


def require_tracking(team, name):
    fails('a freeze fails while shares without a record may be its own',
          team.at('ann', 'key', 'freeze', '--key', name + '.old'), 'may be generation 1')
    team.does('ann', 'key', 'track', name + '.img')
    succeeds('and reaches them once they are tracked', team.at('ann', 'key', 'freeze', '--key', name + '.old'),
             team.does('ann', 'key', 'status', '--key', name + '.img').count('frozen') == 4)


def unrecorded(team):
    team.format('f')
    team.does(APP, 'luks', 'reshare', 'f.img')
    team.untrack('f.img')
    require_tracking(team, 'f')


def test():
    team = Team()
    for argument in sys.argv[1:]:
        globals()[argument](team)


play(test, end)
