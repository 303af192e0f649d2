"""Stand-ins for the commands `tofu` and `aws`, which rent out one Guest to packaging/selftest-image."""
import http.server
import json
import re
import threading
from pathlib import Path

from image_guest import GUEST
from machines import write

COMMAND = '#!/bin/bash\nexec curl -fsS -H "Folder: $PWD" -d "${0##*/} $*" 127.0.0.1:%d\n'
# Enrolment must trust the mock's root.
PLEIAD = '#!/bin/bash\n[[ $2 == enrol ]] && set -- "$@" %s\nexec "$PLEIAD" "$@"\n'


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        line = self.rfile.read(int(self.headers["Content-Length"])).decode()
        verb = re.match(r"(?:aws ec2|tofu(?: -chdir=\S+)?) (\S+)", line)[1]
        self.server.verbs.append(verb)
        if verb in self.server.failing:
            return self.send_error(500)
        answer = self.server.perform(verb, Path(self.headers["Folder"]))
        self.send_response(200)
        self.end_headers()
        self.wfile.write((answer if isinstance(answer, str) else json.dumps(answer)).encode())

    def log_message(self, *_):
        pass


class Rental(http.server.HTTPServer):
    """Its commands are in the folder `rental`."""

    def __init__(self, guest):
        super().__init__(("127.0.0.1", 0), Handler)
        self.guest, self.verbs, self.failing = guest, [], []
        for name in "tofu", "aws":
            write("rental/" + name, COMMAND % self.server_port, 0o700)
        write("rental/pleiad", PLEIAD % " ".join(guest.tpm.cloud.options), 0o700)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def perform(self, verb, folder):
        guest, replace = self.guest, "create-replace-root-volume-task"
        if verb == "apply":
            variables = json.loads((folder / "terraform.tfvars.json").read_text())
            module = "".join(file.read_text() for file in folder.glob("*.tf"))
            assert all(f'variable "{name}"' in module for name in variables) and "prevent_destroy = false" in module
            assert variables["deletion_protection"] is False
            guest.metadata.settings = variables["settings"].encode()
        if verb in ("reboot-instances", "stop-instances", replace, "destroy"):
            guest.kill()
        if verb == replace:
            guest.install("image")
        if verb in ("apply", "reboot-instances", "start-instances", replace):
            guest.start()
        return guest.console() if verb == "get-console-output" else {
            "output": {"a": {"provider": "aws", "address": GUEST, "id": guest.tpm.id, "identity": guest.tpm.id,
                             "region": "test-1", "zone": "test-1a", "image": "ami-1"}},
            replace: {"ReplaceRootVolumeTask": {"ReplaceRootVolumeTaskId": "replacevol-1"}},
            "describe-replace-root-volume-tasks": {"ReplaceRootVolumeTasks": [{"TaskState": "succeeded"}]},
        }.get(verb, "")
