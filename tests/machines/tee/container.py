#!/usr/bin/python3
"""`pleiad tee launch` with swtpm and Podman. The images hold this build's `pleiad`, which writes evidence."""
import glob
import hashlib
import http.server
import io
import json
import os
import re
import shutil
import tarfile
import tempfile
import threading

from harness.production import PLEIAD, desk, read, refused, stop_all, write
from harness.e2e_scene import ok, path, play
from tpm import Tpm

OCI = "application/vnd.oci.image."
blobs = {}


class Registry(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        kind, data = blobs.get(self.path.rsplit("/", 1)[1], ("text/plain", b""))
        self.send_response(200 if data or self.path == "/v2/" else 404)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def handle(self):
        if self.rfile.peek(1)[:1] == b"G":  # Podman tries TLS first
            super().handle()

    def log_message(self, *_):
        pass


def publish(kind, data):
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    blobs[digest] = OCI + kind, data
    return {"mediaType": OCI + kind, "digest": digest, "size": len(data)}


def publish_layer():
    loaded = glob.glob("/usr/lib/*/libtss2-*.so.?")
    linked = re.findall(r"(/\S+) \(0x", desk.run("ldd", PLEIAD, *loaded).stdout)
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", dereference=True) as tar:
        tar.add(PLEIAD, "pleiad")
        for name, file in {os.path.basename(file): file for file in loaded + linked}.items():
            tar.add(file, "lib64/" + name)
    return publish("layer.v1.tar", data.getvalue())


def publish_image(layer, name):
    config = {"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]},
              "config": {"Env": ["LD_LIBRARY_PATH=/lib64"],
                         "Cmd": ["/pleiad", "tee", "show", "--evidence", path("tpm", name)]}}
    manifest = {"schemaVersion": 2, "config": publish("config.v1+json", json.dumps(config).encode()), "layers": [layer]}
    return publish("manifest.v1+json", json.dumps(manifest).encode())["digest"]


def verify(evidence, profile):
    return desk.pleiad("attest", "verify", "--evidence", path("tpm", evidence), "--roots", "home/roots/tpm",
                       "--profile", profile)


def story(registry, store):
    write("registries.conf", f'[[registry]]\nlocation = "{registry}"\ninsecure = true\n')
    write("containers.conf", '[containers]\ndefault_ulimits = []\n[engine]\ncgroup_manager = "cgroupfs"\n'
          f'events_logger = "none"\nlock_type = "file"\ntmp_dir = "{store}/tmp"\n'
          f'image_copy_tmp_dir = "{path("missing")}"\n')  # a download outside the store would fail
    write("anchor.json", "{}")
    tpm = Tpm("tpm", "a system with the launcher")
    tpm.enrol()
    vm = tpm.but(PLEIAD_RUNTIME_LOG="run/runtime.log", PLEIAD_MEASURED="anchor.json", STORAGE_DRIVER="vfs",
                 CONTAINERS_REGISTRIES_CONF=path("registries.conf"), CONTAINERS_CONF=path("containers.conf"))

    def reboot():
        tpm.reboot()
        vm.must("tpm", "measure", "anchor.json")

    def launch(suffix, *more, store=store):
        return vm.pleiad("tee", "launch", "--store", store, "--volume", f"{path('tpm')}:{path('tpm')}",
                         f"{registry}/billing{suffix}", *more)

    layer = publish_layer()
    v1, v2, v3 = (publish_image(layer, name) for name in ("v1", "v2", "v3"))
    reboot()
    vm.must("tee", "profile", "--image", v1, "--out", "v1.profile")
    os.mkdir(store + "/open")
    os.chmod(store + "/open", 0o777)
    for name, done, text in (("a tag", launch(":latest"), "by its digest"),
                             ("another command", launch("@" + v2, "/bin/sh"), "too many"),
                             ("a store that others can write", launch("@" + v2, store=store + "/open"), "tmpfs"),
                             ("a store on a disk", launch("@" + v2, store=os.path.dirname(PLEIAD)), "tmpfs")):
        ok(name + " is refused", done.returncode == 2 and text in done.stderr, done)

    for name in "the container runs", "it can be launched again":
        done = launch("@" + v1)
        ok(name, done.returncode == 0, done)
    done = verify("v1", "v1.profile")
    ok("its evidence fits the profile that names it", done.returncode == 0, done)
    refused("a second image needs a reboot", launch("@" + v2), "PCR 15.*reboot")
    vm.must("tee", "profile", "--image", v2, "--out", "v2.profile")
    ok("the profiles differ only in the image", read("v1.profile").replace(v1, v2) == read("v2.profile"))

    reboot()
    launch("@" + v2)
    done = verify("v2", "v1.profile")
    ok("the next image fits only its own profile",
       "PROFILE_IMAGE" in done.stdout + done.stderr and verify("v2", "v2.profile").returncode == 0, done)

    reboot()
    os.remove(path("tpm", "v1"))
    blobs[v3] = blobs[v1]
    done = launch("@" + v3)
    ok("a registry cannot serve another image under a digest",
       done.returncode != 0 and "does not match" in done.stderr and not os.path.exists(path("tpm", "v1")), done)


def test():
    if not shutil.which("podman"):
        return ok("the launcher # SKIP there is no podman on PATH", True)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Registry) as server, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as store:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        story(f"127.0.0.1:{server.server_port}", store)
        server.shutdown()


play(test, stop_all)
