"""Hosts for the production programs. Each boots the real systemd in its own namespaces, and has swtpm and sshd.

A test calls isolate() before its other imports, since that starts the script again in new namespaces, which end
with it and have no route out. It then calls make_site(). From there on, the real `ssh` logs in to each host as root,
with a checked host key. The hosts have the programs, units and users as the packages install them.

Scripts take the place of APT and the firmware: a boot restarts the TPM and measures the host's file `image` into it.
A host's files are in the folder that has its name. There, `etc`, `var`, `boot` and `home` are what their names say,
`local` is /usr/local, `units` is /etc/systemd/system, and `state` is the vault's folder. `usr` has its changes to /usr.
"""
import glob
import os
import shutil
import subprocess
import sys
import time
import uuid

from harness import ROOT

SSHD, SYSTEMD = '/usr/sbin/sshd', '/lib/systemd/systemd'
TPM, TPM_GROUP = 'swtpm:path=/dev/swtpm/tpm', 101
SCRIPTS = {
    # The host's console, which also works while its network is down. A command that uses the power switch runs
    # beside the machine, as does any command while the machine is off.
    'console': """cd "$SCENE/$1" || exit; shift
case $* in *power-o*) ;; *) [ ! -e init.pid ] || exec machine enter sh -c "$*" ;; esac
exec nsenter -t "$(cat pid)" -n sh -c "$*"
""",
    # The shell of each login. It keeps a list of the commands, and runs the host's file `on-login` first.
    'login-shell': """cd "$HOST_FOLDER" && printf '%s\\n' "$2" >> logins
[ ! -e on-login ] || . ./on-login
exec sh "$@"
""",
    'apt-get': 'cp "$SCENE/archive" image',
    'power-on': 'exec machine on',
    'power-off': 'exec machine off "$1"',  # TERM shuts the host down, and KILL cuts its power
    # The pause lets the login end first.
    'reboot': '(sleep 0.5; systemctl reboot) < /dev/null > reboot.log 2>&1 &',
}
# Where the packages put the files of packaging/, below /usr.
PACKAGED = {'sbin': ['pleiad-service', 'pleiad-hold'],
            'lib/sysusers.d': ['sysusers/*'], 'lib/tmpfiles.d': ['tmpfiles/*'],
            'lib/systemd/system': ['systemd/*.service', 'systemd/*.socket', 'systemd/*.timer'],
            'lib/systemd/user': ['systemd/user/*'], 'share/pleiad/systemd': ['systemd/pleiad-vaultd.service.d/*'],
            'share/pleiad/agent': ['systemd/pleiad-agent.service.d/*'], 'share/pleiad/gramine': ['gramine/*']}
# What the hosts lack of this system's /usr. Only container images have policy-rc.d, tmp.conf would clean the test's
# folder, and the units cost time.
MASKED = ['sbin/policy-rc.d', 'lib/tmpfiles.d/tmp.conf', *('lib/systemd/system/' + unit for unit in [
    'ldconfig.service', 'systemd-journal-catalog-update.service', 'systemd-hwdb-update.service', 'getty.target',
    'systemd-firstboot.service', 'systemd-logind.service', 'dbus.service', 'dbus.socket'])]


def own_cgroup():
    mounts = shell('findmnt -nt cgroup2 -o TARGET').stdout.split()
    with open('/proc/self/cgroup') as f:
        return mounts[0] + f.read().rpartition('0::')[2].strip() if mounts else ''


def isolate():
    """The hosts replace /etc and add network devices, so the script first starts again in new namespaces."""
    mounts = os.readlink('/proc/self/ns/mnt')
    if os.environ.setdefault('HOSTS_OUTER_MOUNTS', mounts) != mounts:
        os.environ['VAULTD'] = os.path.abspath(os.environ['VAULTD'])
        return
    # sshd changes its user before a login, which a user namespace with one user does not allow.
    unshare = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc', '--net']
    if not os.path.exists(SSHD):
        skip_all('sshd is not installed')
    if os.geteuid() or subprocess.run([*unshare, 'true']).returncode:
        skip_all('no network of its own can be made here')
    if not os.path.exists(SYSTEMD) or not os.access(own_cgroup(), os.W_OK):
        skip_all('systemd cannot boot here')
    os.environ['HOSTS_CGROUP'] = f'{own_cgroup()}/pleiad-hosts-{uuid.uuid4().hex}'
    in_cgroup = """mkdir "$HOSTS_CGROUP" || exit
        trap 'find "$HOSTS_CGROUP" -depth -type d -exec rmdir {} +' EXIT
        trap 'exit 1' INT TERM
        "$@"
    """
    os.execvp('bash', ['bash', '-c', in_cgroup, 'hosts', *unshare, 'bash', '-c', '"$@"; exit', 'init',
                       sys.executable, *sys.argv])


def skip_all(reason):
    print('1..0 # SKIP ' + reason)
    sys.exit(0)


def shell(command, env=None, **more):
    return subprocess.run(['bash', '-euo', 'pipefail', '-c', command], text=True, capture_output=True, timeout=600,
                          env={**os.environ, **(env or {})}, **more)


def must(command):
    done = shell(command)
    if done.returncode:
        raise RuntimeError(f'{command}: {done.stderr}')
    return done.stdout


def on(hosts, command):
    """Runs a command at the console of each host, and returns what they print."""
    return must('; '.join(f"console {host} '{command}'" for host in hosts))


def put(name, text, mode=0o644):
    with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), 'w') as f:
        f.write(text)


def wait_for(condition):
    deadline = time.monotonic() + 120
    while shell(condition).returncode:
        if time.monotonic() > deadline:
            raise RuntimeError('never true: ' + condition)
        time.sleep(0.05)


def journal(host, unit='pleiad-*'):
    """What these units have logged in all boots, also while the host is off."""
    return shell(f"journalctl -q -a -D {host}/var/log/journal -o cat -u '{unit}'").stdout


def make_programs():
    os.mkdir('bin')
    for name, body in SCRIPTS.items():
        put('bin/' + name, f'#!/bin/sh\n{body}\n', 0o700)
    os.symlink(os.environ['PLEIAD'], 'bin/pleiad')
    os.symlink(ROOT + '/tests/harness/machine.sh', 'bin/machine')
    os.environ.update(PATH=os.path.abspath('bin') + ':/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', SCENE=os.getcwd(),
                      HOST_TPM=TPM, HOST_TPM_GROUP=str(TPM_GROUP))


def packaged_files(tree, programs):
    """Each of these programs and each packaged file of that source tree, after its folder below /usr."""
    files = [(folder, file) for folder, patterns in PACKAGED.items() for pattern in patterns
             for file in glob.glob(f'{tree}/packaging/{pattern}')]
    for program in programs:
        files.append(('sbin' if program.endswith(('vaultd', 'registryd', 'witnessd')) else 'bin', program))
    return files


def make_packages(more_programs, tree):
    """The folder `packages` is laid over each host's /usr."""
    for folder, file in packaged_files(tree, [os.environ['PLEIAD'], os.environ['VAULTD'], *more_programs]):
        os.makedirs('packages/' + folder, exist_ok=True)
        shutil.copy(file, 'packages/' + folder)
    for name in MASKED:
        os.symlink('/dev/null', 'packages/' + name)
    os.mkdir('packages/lib/systemd/system/pleiad-vaultd.service.d')
    put('packages/lib/systemd/system/pleiad-vaultd.service.d/swtpm.conf',
        f'[Service]\nEnvironment=PLEIAD_TPM={TPM} PLEIAD_RAM_DISK=yes\n')
    must('chmod -R a+rX packages')


def make_etc(hosts):
    """Root's home is the test's folder, so that ssh reads only the configuration in its .ssh."""
    here = os.getcwd()
    for folder in 'etc', 'etc/pleiad', 'etc/pam.d', '.ssh':
        os.mkdir(folder, 0o755)
    must('cp -a /etc/{ld.so.cache,alternatives} etc')
    put('etc/passwd', f'root:*:0:0::{here}:{here}/bin/login-shell\nsshd:*:100:65534::/run/sshd:/bin/false\n')
    put('etc/group', f'root:*:0:\ntss:*:{TPM_GROUP}:\n')
    put('etc/pam.d/runuser', 'auth sufficient pam_rootok.so\nsession required pam_permit.so\n')
    put('etc/nsswitch.conf', 'hosts: files\n')
    put('etc/hosts', ''.join(f'203.0.113.{i} {host}\n' for i, host in enumerate(hosts, 1)))
    put('.ssh/config', 'BatchMode yes\nStrictHostKeyChecking yes\nKexAlgorithms curve25519-sha256\n', 0o600)
    must("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")


def add_service(host, name, settings):
    """Adds a service of the test's own, which every later boot starts."""
    units = host + '/local/lib/systemd/system'
    os.makedirs(units + '/multi-user.target.wants', exist_ok=True)
    put(f'{units}/{name}.service', f'[Service]\n{settings}\n')
    os.symlink(f'../{name}.service', f'{units}/multi-user.target.wants/{name}.service')


def add_sshd(host):
    here, folder = os.getcwd(), os.path.abspath(host)
    must(f"ssh-keygen -q -t ed25519 -N '' -f {host}/host_key;"
         f'echo {host} $(cat {host}/host_key.pub) >> .ssh/known_hosts')
    settings = {'PATH': os.environ['PATH'], 'SCENE': here, 'HOST_FOLDER': folder, 'PLEIAD_TPM': TPM}
    put(host + '/sshd_config', f'HostKey {folder}/host_key\nAuthorizedKeysFile {here}/.ssh/id_ed25519.pub\n'
        'StrictModes no\nAuthenticationMethods publickey\nPidFile /run/sshd.pid\nListenAddress 0.0.0.0\n'
        'SetEnv ' + ' '.join(f'{name}={value}' for name, value in settings.items()) + '\n')
    add_service(host, 'sshd', 'Type=notify\nRuntimeDirectory=sshd\n'
                f'ExecStart={SSHD} -D -f {folder}/sshd_config -E {folder}/sshd.log')


def make_host(number, host):
    shutil.copytree('etc', host + '/etc', symlinks=True)
    put(host + '/etc/machine-id', uuid.uuid4().hex + '\n')
    holder = subprocess.Popen(['unshare', '--net', 'sh', '-c', f'echo $$ > {host}/pid; exec sleep infinity'])
    wait_for(f'test -s {host}/pid')
    must(f'ip link add {host} type veth peer name eth0 netns {holder.pid}; ip link set {host} master lan up')
    on([host], f'ip link set lo up && ip address add 203.0.113.{number}/24 dev eth0')
    add_sshd(host)
    must(f'chmod -R a+rX {host}/{{etc,local}}')


def make_site(hosts, more_programs=(), tree=ROOT):
    """Makes these hosts in the current directory, with the packages installed and no vault yet.

    They have `pleiad`, `pleiad-vaultd` and the programs at these further paths, and the units of that source tree."""
    make_programs()
    make_packages(more_programs, tree)
    make_etc(hosts)
    put('archive', '0')  # what the next installation or update boots
    must(f"mount --bind {os.path.abspath('etc')} /etc; ip link set lo up; ip link add lan type bridge;"
         'ip address add 203.0.113.100/24 dev lan; ip link set lan up')
    for number, host in enumerate(hosts, 1):
        make_host(number, host)
    install(*hosts)


def install(*hosts):
    on(hosts, 'umask 022 && mkdir -p root swtpm boot home units etc/pleiad var/lib/dpkg/updates &&'
              'mkdir -m 700 state chip && ln -s /run var/run && touch var/lib/dpkg/status && apt-get')
    power_on(*hosts)


def power_on(*hosts):
    """Boots them at the same time."""
    must(f'printf "%s\\n" {" ".join(hosts)} | xargs -P 0 -I HOST console HOST power-on')


def lose(*hosts):
    """Each burns down, and a new machine gets its name and host key. The remains are in lost-HOST."""
    on(hosts, 'power-off KILL')
    for host in hosts:
        must(f'rm -rf lost-{host}; mkdir lost-{host}; mv {host}/{{state,chip,etc/pleiad,image,units,var}} lost-{host}')
    install(*hosts)
