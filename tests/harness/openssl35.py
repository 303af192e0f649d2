"""conda-forge's OpenSSL 3.5, for programs that were built against the system's older one.

OPENSSL_3_5 may name a prefix that has it already.
"""
import os
import shutil
import subprocess

MISSING = 'micromamba is not installed'


def install(folder):
    """The `openssl` program, and the environment in which other programs load its libraries; or None."""
    prefix = os.environ.get('OPENSSL_3_5')
    if not prefix and not shutil.which('micromamba'):
        return None
    if not prefix:
        prefix = os.path.join(folder, 'openssl')
        subprocess.run(['micromamba', 'create', '-q', '-y', '-p', prefix, '-c', 'conda-forge', 'openssl=3.5'],
                       check=True, stdout=subprocess.DEVNULL, env={**os.environ, 'HOME': folder})
    libraries = os.path.join(folder, 'lib')
    os.mkdir(libraries)
    for name in ('libssl.so.3', 'libcrypto.so.3'):
        os.symlink(f'{prefix}/lib/{name}', os.path.join(libraries, name))
    return prefix + '/bin/openssl', {'LD_LIBRARY_PATH': libraries}
