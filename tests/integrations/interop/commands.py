"""Runs pleiad in the test's folder."""
import json
import os
import subprocess

from harness.e2e_callers import PLEIAD, SOURCE, env
from harness.e2e_scene import path, work


def run(*args, stdin=b""):
    done = subprocess.run([PLEIAD, *args], env=env, cwd=work, input=stdin, capture_output=True)
    done.stderr = done.stderr.decode()
    return done


def must(*args, stdin=b""):
    done = run(*args, stdin=stdin)
    assert done.returncode == 0, (args, done.stderr)
    return done.stdout


def save(name, content):
    if not isinstance(content, (bytes, str)):
        content = json.dumps(content)
    with open(path(name), "wb") as f:
        f.write(content.encode() if isinstance(content, str) else content)
    return name


def example(name):
    with open(os.path.join(SOURCE, "examples", name)) as f:
        return json.load(f)


def owner_policy(operation="export"):
    """A policy that cannot be changed, under which the owner may do one thing."""
    return {"pleiad_policy": 1, "salt": "A" * 22, "lifecycle": {"sealed": True},
            "principals": {"owner": {"me": {"kind": "key", "spki_sha256": "0" * 64}}},
            "operations": [{"id": "use", "allow": [operation, "describe", "list", "read_policy"], "to": ["owner/*"]}]}
