#!/usr/bin/env python3
"""A new vault takes over a sole owner's vault from its backup, by the steps of pleiad-vaultd(8)."""
import json
import subprocess

from membership import SIMD, c, changes, end, new_host
from harness.e2e_scene import ok, play


def test():
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    old, *others = five = [new_host(operator) for _ in range(5)]
    changes("the vaults are set up", five, "add", *[host.endpoint for host in five], "--yes")
    policy = json.loads(c.must("policy", "new", "signing").stdout)
    policy["lifecycle"] = {**policy.get("lifecycle", {}), "recoverable": True}
    c.write("policy.json", json.dumps(policy).encode())
    c.must("key", "create", "--type", "ed25519", "--name", "k", "--vault", old.id, "--policy", "policy.json")
    old.kill()
    c.must("vault", "backup", old.disk, "copy")
    old.start()
    head, log = old.events("log-open")[-1], c.json("vault", "status", old.endpoint)["evidence"]["log_key"]
    old.kill()

    backups = [{"log": log, "size": int(head["entries"]), "root": head["root"]}]
    c.write("backups.json", json.dumps({"retired": [log], "backups": backups}).encode())
    heir, old_id = old, old.id
    heir.disk += "-heir"
    heir.start()
    heir.id = heir.events("ready")[-1]["vault_id"]
    heir.options = ["--restore", c.path("copy")]
    changes("a new vault on its machine is added", [*others, heir], "add", heir.endpoint,
            "--replace", old_id, "--force", "--with", "backups.json", "--yes")
    restored = heir.events("restored")
    ok("and has taken over the key", restored and restored[0]["keys"] == "1", restored)
    c.write("done.json", b'{"backups": null}')
    changes("the field is removed again", [*others, heir], "set", "--with", "done.json", "--yes")


play(test, end)
