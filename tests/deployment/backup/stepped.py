"""Takes a backup with take_backup.c, so that a test can act between its steps."""
import collections
import os
import subprocess

from harness.disaster import HOME

Taken = collections.namedtuple('Taken', 'error detail good steps')


def take(folder='backups', keep=7, keep_days=0, days_ago=0, **actions):
    """Calls each action before the step of its name, such as `changes` or `late_changes`. It may return 'fail' or
    'kill'; after a kill, the result is None."""
    steps = []
    with subprocess.Popen([os.environ['TAKE_BACKUP'], HOME, folder, str(keep), str(keep_days), str(days_ago)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            if '\t' in line:
                return Taken(*line[:-1].split('\t'), steps)
            steps.append('late_' + steps[-1] if line == 'late\n' else line.strip())
            answer = actions.get(steps[-1], lambda: None)()
            if answer == 'kill':
                return process.kill()
            print('fail' if answer == 'fail' else '', file=process.stdin, flush=True)
    raise RuntimeError(f'take_backup ended with the status {process.returncode} after {steps}')


def once(action):
    due = [action]
    return lambda: due and due.pop()()
