"""Runs Debian's Go and Rust on the bindings: offline, against a build folder, and writing only there."""
import os
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Toolchains:
    def __init__(self, build: str | Path, examples: str | None = None) -> None:
        """`examples` names another source tree, whose examples are then built against this tree's bindings."""
        self.examples = Path(examples or ROOT) / 'sdk'
        self.out = Path(build).resolve() / ('bindings-other' if examples else 'bindings')
        library = str(self.out.parent / 'client')
        # What a program needs at run time, and what the compilers need.
        self.run_env = {'LD_LIBRARY_PATH': library, 'PYTHONPATH': f'{ROOT}/sdk/python', 'PYTHONDONTWRITEBYTECODE': '1'}
        self.env = {'PATH': '/usr/bin:/bin', 'HOME': str(self.out), 'CPATH': f'{ROOT}/include', 'LIBRARY_PATH': library,
                    'GOFLAGS': '-tags=pleiad_sim -buildvcs=false', 'GOPROXY': 'off', 'CARGO_NET_OFFLINE': 'true',
                    'CARGO_PROFILE_DEV_DEBUG': 'false', 'TMPDIR': os.environ.get('TMPDIR', '/tmp')}

    def command(self, folder: Path, *words: str | Path) -> list[str]:
        return ['env', '-i', '-C', str(folder), *(f'{name}={value}' for name, value in self.env.items()),
                *map(str, words)]

    def go(self, *words: str | Path) -> list[str]:
        return self.command(ROOT / 'sdk/go', 'go', *words)

    def cargo(self, verb: str, *words: str) -> list[str]:
        """Works on links to the crate's files, because cargo writes Cargo.lock beside the manifest."""
        crate = self.out / 'rust'
        (crate / '.cargo').mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / 'sdk/rust/debian.toml', crate / '.cargo/config.toml')
        for name in 'Cargo.toml', 'src', 'examples', 'tests':
            if not (crate / name).is_symlink():
                (crate / name).symlink_to((self.examples if name == 'examples' else ROOT / 'sdk') / 'rust' / name)
        return self.command(crate, 'cargo', verb, '--quiet', '--features=sim', *words)

    def example(self, language: str, name: str, optimised: bool = False) -> list[str]:
        """Builds a program of sdk/LANGUAGE/examples, and returns the command that runs it."""
        if language == 'go':
            sources = sorted((self.examples / 'go/examples' / name).glob('*.go'))
            subprocess.run(self.go('build', '-o', self.out / name, *sources), check=True)
            return [str(self.out / name)]
        if language == 'rust':
            subprocess.run(self.cargo('build', '--example', name, *(['--release'] if optimised else [])), check=True)
            return [f'{self.out}/rust/target/{"release" if optimised else "debug"}/examples/{name}']
        return ['/usr/bin/python3', f'{self.examples}/python/examples/{name}.py']
