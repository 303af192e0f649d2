"""Runs histories in the simulator, and keeps their reports in build/passed, so that a campaign can be resumed."""
import glob
import hashlib
import json
import os
import shutil
import subprocess
from typing import NamedTuple

from harness import simulator_launch as launch
from history_text import History

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PROGRAMS = 'tools/pleiad*', 'daemons/*/pleiad-*', 'client/libpleiad*', 'integrations/locksmith/pleiad-*'
SOURCES = [f'{ROOT}/tests/{pattern}.py' for pattern in ('lifetime/*', 'harness/*', 'e2e/scene')]
SOURCES.append(HERE + '/*.tsv')  # A history goes on differently after a known fault, or with another cell.
INSIDE = '/usr/bin/python3', HERE + '/simulated.py'
KEEPER = ROOT + '/tests/simulation/keep_deployment.py'
RESULTS = ROOT + '/build/passed/lifetime'
LIMIT_S = 6 * 3600


class Outcome(NamedTuple):
    history: History
    report: dict | None  # None if the test itself has failed
    run: launch.Run  # without its trace, if it is from an earlier campaign


def files(patterns):
    """A link to a library that has not been built is none."""
    return sorted(name for pattern in patterns for name in glob.glob(pattern) if os.path.isfile(name))


def digest(patterns):
    found = hashlib.sha256()
    for name in files(patterns):
        with open(name, 'rb') as file:
            found.update(hashlib.file_digest(file, 'sha256').digest())
    return found.hexdigest()[:16]


def dates(patterns):
    return {name: os.stat(name).st_mtime_ns for name in files(patterns)}


class Runner:
    def __init__(self, build, programs=None, released=None, resumes=False, is_scheduled=True):
        """`programs` is the build folder whose product is tested, and `released` that of an earlier release."""
        self.simulator, self.programs, self.resumes = build + '/tests/simulation/simulate', programs or build, resumes
        builds = [self.programs, *filter(None, [released])]
        self.built = [f'{self.programs}/{pattern}' for pattern in PROGRAMS] + [build + '/tests/simulation/*simulat*']
        self.built_at = dates(self.built)
        self.archive = self.programs + '/tests/kept/deployment.tar'
        self.sources = digest(SOURCES + [f'{each}/{pattern}' for each in builds[1:] for pattern in PROGRAMS])
        self.folders = {'simulator': os.path.dirname(self.simulator), **dict(zip(('build', 'released'), builds)),
                        'main': ROOT}
        self.env = {'PLEIAD': self.programs + '/tools/pleiad', 'RELEASED_PLEIAD': '/mnt/released/tools/pleiad'}
        self.is_scheduled = is_scheduled
        self.results = None  # the folder of the saved outcomes, which prepare() makes

    def simulate(self, *words, **more):
        if not self.is_scheduled:
            env = {**os.environ, **launch.ENVIRONMENT, **self.env}
            status, output, processor_s = launch.measured([*INSIDE, *words], env)
            return launch.Run(status, output, '', [], processor_s)
        return launch.simulate(self.simulator, *INSIDE, *words, limit_s=LIMIT_S, folders=self.folders, env=self.env,
                               **more)

    def prepare(self, keeps_deployment=True):
        """Brings the kept deployment up to date. Only the outcomes of the last three builds stay saved."""
        if keeps_deployment and self.is_scheduled:
            if subprocess.run([KEEPER, self.simulator, self.programs, self.archive]).returncode:
                raise SystemExit(f'{self.archive} could not be made.')
            self.env['KEPT_DEPLOYMENT'] = self.archive
        self.results = f'{RESULTS}/{digest([*self.built, self.archive])}'
        os.makedirs(self.results, exist_ok=True)
        os.utime(self.results)
        for old in sorted(glob.glob(RESULTS + '/*'), key=os.path.getmtime)[:-3]:
            shutil.rmtree(old, ignore_errors=True)

    def run(self, history, detail=launch.EVENTS):
        run = self.simulate(str(history), seed=history.seed, step_us=history.pace, detail=detail)
        return Outcome(history, json.loads(run.output.splitlines()[-1]) if run.status == 0 else None, run)

    def run_once(self, history, purpose=''):
        """Like run(), but saves the outcome, and when resuming returns a saved one."""
        path = f'{self.results}/{hashlib.sha256(f"{self.sources}{purpose}{history}".encode()).hexdigest()[:32]}.json'
        if self.resumes and os.path.exists(path):
            with open(path) as file:
                report, run = json.load(file)
            return Outcome(history, report, launch.Run(*run))
        outcome = self.run(history)
        if dates(self.built) != self.built_at:
            raise SystemExit('The programs were rebuilt while the histories ran; start again.')
        if outcome.report and self.is_scheduled:
            with open(new := f'{path}.{os.getpid()}', 'w') as file:
                json.dump([outcome.report, outcome.run._replace(trace=[], output='')], file)
            os.replace(new, path)
        return outcome
