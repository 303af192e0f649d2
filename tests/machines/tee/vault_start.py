#!/usr/bin/python3
"""How a vault starts, or refuses to, on doubles of the TDX, Nitro and SEV-SNP devices."""
import os
import tarfile
import tempfile

from harness.production import Machine, Vault, desk, read, stop, stop_all
from harness.e2e_scene import ok, path, play, until

OPERATOR = ["--operator", "11" * 32]
RELEASED_ID = "ad9232e89b1a3fb500d9efcba0bdc8e7b69c164477bfb89e5a4cfcc06d2790d9"

STORED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "stored")


def starts_as(vault, machine, *options):
    """The vault's id after a start on this machine, or None."""
    vault.machine = machine
    ready = vault.start(*options).ready()
    stop(vault.process)
    return ready and ready["vault_id"]


def stored_vault(name, archive):
    """The directory of a vault that an earlier build ran on the SEV-SNP double."""
    vault = Vault(None, name)
    os.mkdir(vault.dir, 0o700)
    with tarfile.open(os.path.join(STORED, archive)) as files:
        files.extractall(vault.dir)
    return vault


def firmware_updates(snp):
    vault = stored_vault("released", "snp-5eb86461.tar.gz")
    ok("a root that release 0.1.0 sealed opens, and moves to a versioned key",
       starts_as(vault, snp) == RELEASED_ID and vault.event("sealing-key-changed"), read(vault.log))
    ok("once", starts_as(vault, snp) == RELEASED_ID and not vault.event("sealing-key-changed"), read(vault.log))
    ok("it then survives a microcode update",
       starts_as(vault, snp.but(DOUBLE_MICROCODE="9")) == RELEASED_ID and vault.event("sealing-key-changed"),
       read(vault.log))
    vault.machine = snp
    vault.start().refuses("after which the old microcode does not open it", "0000000000000009.*TEE_DOWNGRADED")
    ok("but the new one still does", starts_as(vault, snp.but(DOUBLE_MICROCODE="9")) == RELEASED_ID, read(vault.log))


def raised_minimum(snp):
    """A new image refuses the version that the root is sealed under. The parts are invented, and name no peer."""
    vault = Vault(snp, "raised")
    starts_as(vault, snp, *OPERATOR)
    desk.run(os.environ["INVENTED_ROOT"], OPERATOR[1], os.path.join(vault.dir, "root.parts")).check_returncode()
    image = snp.but(DOUBLE="snp-other", PLEIAD_SNP_MIN_TCB="0000000000000009")

    def asks_for_parts(machine):
        vault.machine = machine
        vault.start()
        until(lambda: vault.process.poll() is not None or vault.event("locked"))
        stop(vault.process)
        return (vault.event("locked") or {}).get("level") == "warn"

    ok("after an update of both host and minimum TCB version, a vault waits for its parts",
       asks_for_parts(image.but(DOUBLE_MICROCODE="9")), read(vault.log))
    os.truncate(os.path.join(vault.dir, "root.sealed"), 1)
    ok("on a host below that version, it does not ask for its root",
       not asks_for_parts(image) and "PLEIAD_SNP_MIN_TCB" in read(vault.log), read(vault.log))


def weak_keys(snp):
    vault = Vault(snp.but(DOUBLE_VLEK="1"), "weak")
    vault.start(*OPERATOR).refuses("no vault is created under a provider's key", "VLEK.*TEE_WEAK_SEALING")
    vault.machine = packaged = snp.but(DOUBLE_DISK="")
    vault.start(*OPERATOR).refuses("or on a disk that the host can edit", "dm-verity.*TEE_WEAK_SEALING")
    ok("nothing was sealed", os.listdir(vault.dir) == [])
    created = starts_as(vault, packaged, "--insecure-sealing", *OPERATOR)
    ok("--insecure-sealing creates one with a warning", created and vault.event("unsafe-sealing"), read(vault.log))
    ok("an existing vault starts with that warning",
       starts_as(vault, packaged) == created and vault.event("unsafe-sealing"), read(vault.log))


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
    firmware_updates(snp)
    raised_minimum(snp)
    weak_keys(snp)

    in_memory = desk.run("stat", "-f", "-c", "%T", path()).stdout.strip() in ("tmpfs", "ramfs")
    ok("a directory on a disk gets no warning", bool(vault.event("ram-disk")) == in_memory)
    with tempfile.TemporaryDirectory(dir="/dev/shm", prefix="pleiad-test.") as folder:
        careful = snp.but(PLEIAD_RAM_DISK="")
        vault = Vault(careful, folder).start(*OPERATOR)
        ok("a new vault on a RAM disk is refused, and stores nothing", not vault.ready() and vault.event("ram-disk")
           and not os.path.exists(folder + "/root.sealed"), read(vault.log))
        created = starts_as(vault, snp, *OPERATOR)
        ok("unless that is accepted", created, read(vault.log))
        ok("an existing one starts with a warning", starts_as(vault, careful) == created and vault.event("ram-disk"),
           read(vault.log))


play(test, stop_all)
