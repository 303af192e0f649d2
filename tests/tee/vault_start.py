#!/usr/bin/python3
"""How a vault starts, or refuses to, on doubles of the TDX, Nitro and SEV-SNP devices."""
import os
import tempfile

from fleet import Machine, Vault, desk, read, stop, stop_all
from scene import ok, path, play

OPERATOR = ["--operator", "11" * 32]


def test():
    for tee in "tdx", "nitro":
        vault = Vault(Machine(DOUBLE=tee), tee).start(*OPERATOR)
        vault.refuses(f"on {tee} a vault refuses to start, and says why", f'"{tee}".*TEE_NO_SEALING.*restart')
        ok("before it creates its directory", not os.path.exists(vault.dir))

    snp = Machine(DOUBLE="snp", PLEIAD_SNP_CERTIFICATES="snp.pem")
    vault = Vault(snp, "snp")
    vault.start(*OPERATOR).refuses("on SEV-SNP it needs the chip's certificates", "snp.pem.*SNP_CERTIFICATES")
    desk.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384", "-nodes",
             "-subj", "/CN=SEV-VCEK", "-keyout", "snp.key", "-out", "snp.pem")
    first = vault.start().ready()
    ok("with them it starts", first and first["tee"] == "snp" and stop(vault.process) == 0, read(vault.log))
    again = vault.start().ready()
    ok("and unseals after a restart", again and again["vault_id"] == first["vault_id"], read(vault.log))
    stop(vault.process)
    vault.machine = snp.but(DOUBLE="snp-other")
    vault.start().refuses("but not under another measurement", "ROOT_SEAL")

    in_memory = desk.run("stat", "-f", "-c", "%T", path()).stdout.strip() in ("tmpfs", "ramfs")
    ok("a directory on a disk gets no warning", bool(vault.event("ram-disk")) == in_memory)
    with tempfile.TemporaryDirectory(dir="/dev/shm", prefix="pleiad-test.") as folder:
        vault = Vault(snp, folder).start(*OPERATOR)
        ok("a directory on a RAM disk gets one", vault.ready() and vault.event("ram-disk"), read(vault.log))
        stop(vault.process)


play(test, stop_all)
