"""What the tests of the custody loop ask a development constellation."""
import json
import os
import signal

from harness.application import Application  # noqa: F401
from harness.agents import PLEIAD, Agent, end, ok, play, pleiad, read, run, start, until, write  # noqa: F401


def vaults():
    return {v['vault_id']: v for v in json.loads(run(PLEIAD, 'dev', 'status', '--json').stdout)['vaults']}


def holders(name, folder='.pleiad'):
    file = json.loads(read(f'{folder}/keys/{name}.key'))
    return [v['vault_id'] for v in file.get('descriptor', file)['vaults']]


def stop(vault_id):
    pid = vaults()[vault_id]['vault_pid']
    if pid:
        os.kill(pid, signal.SIGKILL)
        until(lambda: not vaults()[vault_id]['vault_pid'])


def replace(vault_id):
    pleiad('dev', 'up', '--replace', str(vaults()[vault_id]['number']))


def copies(name):
    """What each holder says about the key."""
    return json.loads(run(PLEIAD, 'drill', '--key', name, '--json').stdout)['vaults']


def stray_files():
    return [name for name in os.listdir('.pleiad/keys')
            if not name.endswith(('.key', '.key.wanted')) and name != '.pinned-since']


def said(done):
    return done.stdout + done.stderr
