"""A local S3 server with the bucket of docs/guides/maintenance.md.

rclone is also the server, which needs a newer one than Debian's: that in $RCLONE_PREFIX, or else conda-forge's.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile

from harness import ROOT
from harness.hosts import put, wait_for


def from_guide(pattern):
    with open(ROOT + '/docs/guides/maintenance.md') as f:
        return re.search(pattern, f.read(), re.M | re.S)[1]


def install():
    """Call it first: it runs the script again with a temporary rclone. Returns False if it cannot get one."""
    if os.path.isdir(os.environ.get('RCLONE_PREFIX', '')):
        return True
    if not shutil.which('micromamba'):
        return False
    with tempfile.TemporaryDirectory() as home:
        prefix = home + '/rclone'
        subprocess.run(['micromamba', 'create', '-qy', '-p', prefix, '-c', 'conda-forge', 'rclone>=1.65'],
                       check=True, stdout=subprocess.DEVNULL, env={**os.environ, 'HOME': home})
        sys.exit(subprocess.run([sys.executable, *sys.argv], env={**os.environ, 'RCLONE_PREFIX': prefix}).returncode)


def configure(address):
    """Writes rclone.conf for a server at this address, and has later commands use it.

    They upload one file at a time, because that server can fail when two uploads create the same folder."""
    os.makedirs('objects/pleiad-backups')
    put('rclone.conf', from_guide(r'^(\[offsite\].*?)^```').replace('https://s3.example.net', 'http://' + address))
    os.environ.update(PATH=f'{os.environ["RCLONE_PREFIX"]}/bin:{os.environ["PATH"]}',
                      RCLONE_CONFIG=os.path.abspath('rclone.conf'), RCLONE_CACHE_DIR=os.path.abspath('cache'),
                      RCLONE_RETRIES='1', RCLONE_LOW_LEVEL_RETRIES='1', RCLONE_TRANSFERS='1')


def serve(start, address):
    """Returns the server's process, which `start` of harness/agents.py has started.

    Do not turn off its cache of folders. It then spins, and sooner or later deadlocks."""
    server = start('rclone', 'serve', 's3', '--addr', address, '--auth-key', 'ACCESS_KEY,SECRET_KEY',
                   'objects', stderr=subprocess.DEVNULL)
    wait_for('rclone lsd offsite:')
    return server
