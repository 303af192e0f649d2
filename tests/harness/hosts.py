"""Hosts for the production programs, each with its own network and mount namespaces, swtpm and sshd.

A test calls isolate() before its other imports, since that starts the script again in new namespaces, which end
with it. It then calls make_site(). From there on, the real `ssh` logs in to each host as root, with a checked host
key. The programs in STAND_INS take the place of systemd, APT and the firmware: a boot restarts the TPM and measures
the host's file `image` into it. A host's files are in the folder that has its name.
"""
import os
import shutil
import subprocess
import sys
import time

from harness import ROOT

SSHD = '/usr/sbin/sshd'
STAND_INS = {
    # The host's console, which also works while its network is down.
    'console': '''host=$SCENE/$1; shift
exec nsenter -t "$(cat "$host/pid")" -n -m env -C "$host" PLEIAD_TPM="swtpm:path=$host/tpm" \\
    STATE_DIRECTORY="$host/state" sh -c "$*"''',
    # The shell of each login. It keeps a list of the commands, and runs the host's file `on-login` first.
    'login-shell': '''cd "$HOST_FOLDER" && printf '%s\\n' "$2" >> logins
[ ! -e on-login ] || . ./on-login
exec sh "$@"''',
    'systemctl': '''[ "$*" = 'restart pleiad-vaultd.service' ] || exit 0
stop-vault TERM
touch enabled running; : > start.log
(while [ -e running ] && { sh -c 'echo $$ > vault.pid; exec pleiad-vaultd --system'; [ $? = 75 ]; }; do :; done
 rm -f running) < /dev/null 2>&1 | tee -a vault.log start.log > /dev/null 2>&1 &
for _ in $(seq 600); do
    grep -qE '"event":"(ready|locked|waiting-for-witnesses)"' start.log && exit
    [ -e running ] || exit 1
    sleep 0.1
done
exit 1''',
    'systemd-sysusers': '',
    'systemd-tmpfiles': '',
    'pleiad-hold': '',  # these hosts have no packages to hold
    'apt-get': 'cp "$SCENE/archive" image',
    'power-on': '''swtpm socket --tpm2 --tpmstate dir=chip --flags not-need-init,startup-clear \\
    --server "type=unixio,path=$PWD/tpm" --ctrl "type=unixio,path=$PWD/tpm.ctrl" < /dev/null > /dev/null 2>&1 &
echo $! > swtpm.pid
until tpm2_pcrread -T "$PLEIAD_TPM" sha256:11 > /dev/null 2>&1; do sleep 0.05; done
tpm2_pcrextend -T "$PLEIAD_TPM" "11:sha256=$(sha256sum < image | cut -c 1-64)"
ip link set eth0 up
[ ! -e enabled ] || systemctl restart pleiad-vaultd.service''',
    'stop-process': '''[ -e "$2" ] || exit 0
pid=$(cat "$2"); rm "$2"
kill -"$1" "$pid" 2> /dev/null
while kill -0 "$pid" 2> /dev/null; do sleep 0.05; done''',
    'stop-vault': '''[ -e running ] || exit 0
rm running; stop-process "$1" vault.pid
sleep 0.1''',
    'power-off': '''[ "$1" != KILL ] || ip link set eth0 down
stop-vault "$1"; stop-process "$1" swtpm.pid
ip link set eth0 down''',
    # The pause lets the login end first.
    'reboot': '(sleep 0.5; power-off TERM; sleep 2; power-on) < /dev/null > reboot.log 2>&1 &',
}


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
    os.execvp('unshare', [*unshare, 'bash', '-c', '"$@"; exit', 'init', sys.executable, *sys.argv])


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


def make_programs():
    os.mkdir('bin')
    for name, body in STAND_INS.items():
        put('bin/' + name, f'#!/bin/sh\n{body}\n', 0o700)
    for program in os.environ['PLEIAD'], os.environ['VAULTD'], os.path.join(ROOT, 'packaging', 'pleiad-service'):
        os.symlink(program, 'bin/' + os.path.basename(program))
    os.environ.update(PATH=os.path.abspath('bin') + ':/usr/sbin:/usr/bin:/sbin:/bin', SCENE=os.getcwd())


def make_etc(hosts):
    """Root's home is the test's folder, so that ssh reads only the configuration in its .ssh."""
    here = os.getcwd()
    for folder in 'etc', 'etc/pleiad', '.ssh':
        os.mkdir(folder, 0o755)
    shutil.copy('/etc/ld.so.cache', 'etc')
    put('etc/passwd', f'root:*:0:0::{here}:{here}/bin/login-shell\nsshd:*:100:65534::/run/sshd:/bin/false\n')
    put('etc/group', 'root:*:0:\n')
    put('etc/nsswitch.conf', 'hosts: files\n')
    put('etc/hosts', ''.join(f'203.0.113.{i} {host}\n' for i, host in enumerate(hosts, 1)))
    put('.ssh/config', 'BatchMode yes\nStrictHostKeyChecking yes\nKexAlgorithms curve25519-sha256\n', 0o600)
    must("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")


def start_sshd(host):
    here, folder = os.getcwd(), os.path.abspath(host)
    must(f"ssh-keygen -q -t ed25519 -N '' -f {host}/host_key;"
         f'echo {host} $(cat {host}/host_key.pub) >> .ssh/known_hosts')
    settings = {'PATH': os.environ['PATH'], 'SCENE': here, 'HOST_FOLDER': folder,
                'PLEIAD_TPM': f'swtpm:path={folder}/tpm', 'STATE_DIRECTORY': folder + '/state'}
    put(host + '/sshd_config', f'HostKey {folder}/host_key\nAuthorizedKeysFile {here}/.ssh/id_ed25519.pub\n'
        'StrictModes no\nAuthenticationMethods publickey\nPidFile /run/sshd.pid\nListenAddress 0.0.0.0\n'
        'SetEnv ' + ' '.join(f'{name}={value}' for name, value in settings.items()) + '\n')
    on([host], f'mkdir -m 755 /run/sshd && {SSHD} -f {folder}/sshd_config -E {folder}/sshd.log')
    wait_for(f'grep -q listening {host}/sshd.log')


def make_host(number, host):
    shutil.copytree('etc', host + '/etc')
    holder = subprocess.Popen(['unshare', '--net', '--mount', 'sh', '-ec', f'mount --bind {host}/etc /etc;'
                               f'mount -t tmpfs run /run; mkdir -p /run/systemd/system; echo $$ > {host}/pid;'
                               'exec sleep infinity'])
    wait_for(f'test -s {host}/pid')
    must(f'ip link add {host} type veth peer name eth0 netns {holder.pid}; ip link set {host} master lan up')
    on([host], f'ip link set lo up && ip address add 203.0.113.{number}/24 dev eth0')
    install(host)
    start_sshd(host)


def make_site(hosts):
    """Makes these hosts in the current directory, with the packages installed and no vault yet."""
    make_programs()
    make_etc(hosts)
    put('archive', '0')  # what the next installation or update boots
    must(f"mount --bind {os.path.abspath('etc')} /etc; ip link set lo up; ip link add lan type bridge;"
         'ip address add 203.0.113.100/24 dev lan; ip link set lan up')
    for number, host in enumerate(hosts, 1):
        make_host(number, host)


def install(host):
    on([host], 'mkdir -p -m 700 state chip etc/pleiad && apt-get && power-on')


def lose(*hosts):
    """Each burns down, and a new machine gets its name and host key. The remains are in lost-HOST."""
    on(hosts, 'power-off KILL')
    for host in hosts:
        must(f'rm -rf lost-{host}; mkdir lost-{host}; mv {host}/{{state,chip,etc/pleiad,image,enabled}} lost-{host}')
        install(host)
