#!/usr/bin/python3
"""Runs a test program beside three etcd members, in the folder that has their TLS files."""
import os
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
from harness.outside import load  # noqa: E402

Cluster = load('bench/etcd.py').Cluster

with tempfile.TemporaryDirectory(prefix='pleiad-etcd.') as folder:
    cluster = Cluster(folder)
    try:
        cluster.start()
        env = {**os.environ, 'ETCD_URL': cluster.url(), 'ETCD_LEADER': str(cluster.members[cluster.leader()].pid)}
        status = subprocess.run([os.path.abspath(sys.argv[1]), *sys.argv[2:]], cwd=folder, env=env).returncode
    finally:
        cluster.close()
sys.exit(status)
