"""The row of vaults under gramine-direct, beside the same vaults on Linux."""
import shutil
import tempfile
from pathlib import Path
from typing import Any

import deployment
from attestation_mount import mount_attestation
from report import Row
from servers import Servers
from typed import CONNECTIONS

KEY = 'typed-gramine'
QUOTING_HOST = 'tests/machines/gramine/quoting_host'
TEMPLATE = Path(__file__).parent.parent / 'packaging/gramine/pleiad-vaultd.manifest.template'


def is_installed() -> bool:
    return bool(shutil.which('gramine-direct'))


def install_enclave(w: Any) -> str:
    """Returns a `pleiad` whose `dev up` runs each vault under gramine-direct, as a child of quoting_host."""
    folder = Path(tempfile.mkdtemp(dir=w.dir))
    manifest, script = folder / 'vault.manifest', folder / 'start'
    w.run(['gramine-manifest', f'-Dvaultd={w.build}/daemons/vaultd/pleiad-vaultd-sim', f'-Dstate={w.dir}',
           f'-Detc={folder}', str(TEMPLATE), str(manifest)])
    mount_attestation(manifest)
    script.write_text(f'#!/bin/bash\nulimit -Sn 16384 && exec gramine-direct {folder}/vault "$@"\n')
    script.chmod(0o755)
    w.env['ENCLAVE'] = str(script)
    return deployment.install_vault(w, QUOTING_HOST)


def signatures(bench: Any) -> Row:
    row = Row(KEY, 'Replicas: signatures under gramine-direct, on the reference deployment',
              [f'bench_typed sdk FOLDER ed25519 1 {CONNECTIONS} MS PID'])
    if not is_installed():
        raise RuntimeError('there is no gramine-direct on PATH')
    with Servers(bench) as native, Servers(bench, program=install_enclave(bench.w)) as hosted:
        for host in hosted.vaults:
            enclave = int(Path(f'/proc/{host}/task/{host}/children').read_text())
            hosted.pin(enclave)
            hosted.pids.append(enclave)
        hosted.compare(row, 'Ed25519 sign', {'pleiad': hosted.sdk('ed25519', CONNECTIONS),
                                             'without Gramine': native.sdk('ed25519', CONNECTIONS)})
    return row


ROWS = {KEY: signatures}
