#!/usr/bin/python3
"""The deployment that the last release founded runs the commands of UPGRADING.md, while an application uses its agent.

usage: upgrade.py RELEASED NEW     the source tree of that release, with build/gcc, and today's build folder

tests/lifetime/released.sh runs it. The hosts have the real APT and dpkg. The test makes their packages from the built
programs, with the dependencies of debian/control. They have no maintainer scripts, because those of the real packages
neither reload systemd nor restart a service. The machine `laptop` takes the place of the administrators' computers
when they install packages.
"""
import os
import re
import shutil
import sys
import threading

sys.dont_write_bytecode = True
RELEASED, NEW = map(os.path.abspath, sys.argv[1:])
PROGRAMS = 'tools/pleiad', 'daemons/vaultd/pleiad-vaultd', 'tools/pleiad-agent'
os.environ['PLEIAD'], os.environ['VAULTD'] = (f'{RELEASED}/build/gcc/{name}' for name in PROGRAMS[:2])
from harness import ROOT, hosts  # noqa: E402

hosts.isolate()
from harness.custodians import end, ok, play, read  # noqa: E402
from harness.founded import AGENT, FOUR, SERVICES, attempt, follow, found, run, upgrade_steps  # noqa: E402
from harness.hosts import journal, must, on, put  # noqa: E402
from harness.maintainer import eventually  # noqa: E402

# Keeper also has a console, and the laptop has the packages for the README's example.
INSTALLED = {**dict.fromkeys(FOUR, ['pleiad', 'pleiad-vault']), 'keeper': ['pleiad', 'pleiad-console'],
             'shop': ['pleiad', 'pleiad-agent'],
             'laptop': ['pleiad', 'pleiad-agent', 'pleiad-locksmith', 'pleiad-registry', 'pleiad-sim']}
USE = '''api() {
    runuser -u www-data -- curl -fsS -m 120 --unix-socket /run/pleiad-agent/transit.sock http://localhost/v1/"$@"
}
api transit/encrypt/orders -d '{"plaintext": "aGVsbG8K"}' | grep vault:v1:
api secret/data/shop/db -d '{"data": {"value": "NUMBER"}}'
api secret/data/shop/db | grep '"value": *"NUMBER"'
'''
ARCHIVE = 'keeper/var/lib/pleiad-backup/archive'


def version_of(tree):
    """Until the next release, this tree has the number of the last one."""
    return re.search(r'\((.*?)\)', read(tree + '/debian/changelog'))[1] + '+1' * (tree == ROOT)


def make_debs(folder, tree, files=()):
    version = version_of(tree)
    os.mkdir(folder)
    for name, text in re.findall(r'^Package: (\S+)\n(.*?)^Description', read(tree + '/debian/control'), re.M | re.S):
        needs = re.findall(r'\S*pleiad\S* \(.*?\)', re.sub(r'\$\{\w+:Version\}', version, text))
        os.makedirs(f'{folder}/{name}/DEBIAN')
        put(f'{folder}/{name}/DEBIAN/control', f'Package: {name}\nVersion: {version}\nArchitecture: all\n'
            f'Maintainer: Test\nDepends: {", ".join(needs)}\nDescription: {name}\n')
    for place, file in files:
        package = 'pleiad-vault' if re.search('vaultd|hold', os.path.basename(file) + place) else \
            'pleiad-agent' if 'pleiad-agent' in file else 'pleiad'
        os.makedirs(f'{folder}/{package}/usr/{place}', exist_ok=True)
        shutil.copy(file, f'{folder}/{package}/usr/{place}')
    must(f'cd {folder}; chmod -R a+rX .; for name in *; do dpkg-deb -Znone -b $name .; rm -r $name; done')


def set_up():
    hosts.make_site(list(INSTALLED), [AGENT], RELEASED)
    os.remove('bin/apt-get')
    make_debs('released', RELEASED)
    make_debs('debs', ROOT, hosts.packaged_files(ROOT, [f'{NEW}/{name}' for name in PROGRAMS]))
    for host, packages in INSTALLED.items():
        run(host, 'mkdir -p /var/{cache/apt/archives,lib/apt/lists}/partial /var/log/apt /etc/apt/apt.conf.d;'
                  'ln -s $SCENE/debs /root; dpkg -i ' + ' '.join(f'../released/{name}_*.deb' for name in packages))
        if host not in FOUR:  # A person answers APT's question there.
            put(host + '/etc/apt/apt.conf.d/yes', 'APT::Get::Assume-Yes "true";\n')
    must('mkdir laptop/build; ln -s ../../debs laptop/build')
    found(RELEASED)
    ok('the released agent serves', eventually(lambda: not attempt('shop', USE)[0]), journal('shop'))
    ok('the released maintainer begins the archive', eventually(lambda: archive_has('pleiad-audit-archive')),
       journal('keeper'))


def archive_has(text):
    return hosts.shell(f'grep -rq {text} {ARCHIVE}').returncode == 0


class Application(threading.Thread):
    """Uses Transit and KV through the agent's socket, and repeats no call."""

    def __init__(self):
        super().__init__(daemon=True)
        self.rounds, self.failures, self.ending = 0, [], threading.Event()

    def run(self):
        while not self.ending.wait(0.1):
            status, screen = attempt('shop', USE.replace('NUMBER', str(self.rounds)))
            if status:
                self.failures.append(screen)
            self.rounds += 1

    def check(self, step):
        awaited = self.rounds + 2
        has_gone_on = eventually(lambda: self.rounds >= awaited)
        failures, self.failures = self.failures, []
        ok(f'step {step}: no call has failed in {self.rounds} rounds', has_gone_on and not failures, *failures[:3],
           journal('shop')[-3000:])


def take(step, commands):
    """Returns what the last command has printed."""
    for who, command in commands:
        if command.startswith('sudo '):
            screen = run('laptop', command.removeprefix('sudo '))
            must(f'ln -sf {NEW}/tools/pleiad bin/pleiad')
        elif step == 1 and command.startswith('pleiad status'):
            status, screen = attempt(who, command)
            ok('all vaults serve, and the status advises the upgrade',
               status == 1 and '4 of 4 serving' in screen and 'pleiad team upgrade' in screen, screen)
        else:
            screen, = follow([(who, command)])
    return screen


def check_machines():
    for host, packages in INSTALLED.items():
        listed = run(host, "dpkg-query -Wf '${Package} ${Version} ${db:Status-Status}\\n' | cat").splitlines()
        ok(f'{host} has the same packages, all updated',
           listed == [f'{name} {version_of(ROOT)} installed' for name in packages], listed)
    for host, unit, program in (*((host, 'vaultd', PROGRAMS[1]) for host in FOUR), ('keeper', 'maintain', PROGRAMS[0]),
                                ('shop', 'agent', PROGRAMS[2])):
        status, screen = attempt(host, f'shows() {{ systemctl show --value -p $1 pleiad-{unit}; }};'
                                 f'cmp /proc/$(shows MainPID)/exe /usr/*bin/{os.path.basename(program)};'
                                 '[ $(shows NeedDaemonReload) = no ]')
        ok(f'{host} runs the new pleiad-{unit} with the new unit', status == 0, screen)
    for host, user in ('keeper', 'pleiad-backup'), ('shop', 'pleiad-agent'):
        ok(f'{host} renews its collateral', not attempt(host, f'systemctl is-active pleiad-collateral@{user}.timer')[0])


def test():
    set_up()
    application = Application()
    application.start()
    for step, commands in upgrade_steps().items():
        screen = take(step, commands)
        application.check(step)
    application.ending.set()
    application.join()
    check_machines()
    ok('the status finds no problem, and asks for no upgrade', 'no problems' in screen and 'upgrade' not in screen,
       screen)
    must('touch updated')
    run('shop', USE)
    ok('the maintainer continues the archive', eventually(lambda: must(f'find {ARCHIVE} -type f -newer updated')),
       journal('keeper'))
    status, screen = attempt('Ann', 'pleiad sign --key release team.json > signature;'
                                    f'pleiad audit read --key release --archive {ARCHIVE}')
    ok('the first key signs, and its archived entries verify', status == 0, screen)
    failed = on(FOUR + SERVICES, 'systemctl list-units --failed --no-legend "pleiad-*"')
    ok('no unit has failed', not failed, failed)


play(test, end)
