"""The only change that the tests and the benchmark make to a packaged manifest."""
from pathlib import Path

PATH, URI = 'path = "/dev/attestation"', 'uri = "file:attestation"'


def mount_attestation(manifest: Path) -> None:
    """Mounts the folder that tests/machines/gramine/quoting_host.c fills, since gramine-direct has no /dev/attestation.

    gramine-manifest writes the mounts as an array or as tables, depending on the lengths of their paths."""
    text = manifest.read_text().replace('\nallowed_files = [', '\nallowed_files = ["file:attestation",')
    if '\n[[fs.mounts]]\n' in text:
        text += f'\n[[fs.mounts]]\n{PATH}\n{URI}\n'
    manifest.write_text(text.replace('\nmounts = [', f'\nmounts = [{{ {PATH}, {URI} }},'))
