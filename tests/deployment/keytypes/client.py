"""Typed keys over a vault's HTTP API, without libpleiad."""
import calendar
import hashlib
import json
import os
import time

import hpke
from harness.siege_client import Link, b64, spki, statement, unb64, until

OPERATIONS = ["sign", "verify", "wrap", "unwrap", "mac", "mac_verify", "derive", "rotate", "export", "describe"]


class Refused(Exception):
    """Its argument is the error code, spelled as in err.def."""


def encoded(members):
    return {name: b64(value) if isinstance(value, bytes) else value for name, value in members.items()}


def decoded(result):
    return {name: unb64(value) if name in ("data", "iv", "public_key") else value for name, value in result.items()}


class Client:
    def __init__(self, world, vault, link=Link):
        who = world.caller()
        self.link = link(vault.port, who)
        self.policy = {"pleiad_policy": 1, "salt": b64(os.urandom(16)),
                       "principals": {"owner": {"me": {"kind": "key", "spki_sha256": spki(who)}}},
                       "operations": [{"id": "use", "allow": OPERATIONS, "to": ["owner/*"]}]}
        self.import_key = self.call("GET", "/v1/import-key")["import_key"]["statement"]

    def call(self, method, path, body=None):
        """The answer's document. Waits while the vault's rate limit refuses the request."""
        def attempt():
            answer = self.link.call(method, path, body)
            return answer if answer[0] != 429 else None
        status, document = until(attempt)
        if status >= 300:
            raise Refused(document["code"].upper().replace("-", "_"))
        return document

    def create(self, kind, **members):
        """The handle of a new, active key."""
        handle = statement(self.call("POST", "/v1/keys", {"type": kind, "policy": self.policy, **members}))["handle"]
        self.call("POST", f"/v1/keys/{handle}/activate", {})
        return handle

    def sealed(self, kind, raw, exportable=False, seal=hpke.seal):
        """The members of a create request that imports these bytes."""
        import_id, not_after = os.urandom(16), self.import_key["not_after"]
        seconds = calendar.timegm(time.strptime(not_after, "%Y-%m-%dT%H:%M:%SZ"))
        policy = hashlib.sha256(json.dumps(self.policy, sort_keys=True, separators=(",", ":")).encode()).digest()
        info = b"pleiad import 1" + bytes.fromhex(self.import_key["vault_id"]) + seconds.to_bytes(8, "big")
        aad = import_id + policy + bytes(32) + bytes([exportable, False]) + kind.encode()
        ciphertext = seal(unb64(self.import_key["public_key"]), info, aad, raw)
        return {"exportable": exportable,
                "import": encoded({"ciphertext": ciphertext, "import_id": import_id, "not_after": not_after})}

    def load(self, kind, raw, exportable=False):
        return self.create(kind, **self.sealed(kind, raw, exportable))

    def use(self, handle, operation, **members):
        return decoded(self.call("POST", f"/v1/keys/{handle}/{operation}", encoded(members)))

    def batch(self, handle, operation, items):
        answer = self.call("POST", f"/v1/keys/{handle}/batch/{operation}", {"items": [encoded(i) for i in items]})
        return [decoded(item) for item in answer["items"]]

    def public(self, handle):
        return unb64(self.call("GET", f"/v1/keys/{handle}")["versions"][0]["public_key"])


def outcome(function, *args, **members):
    """What the call returns, or the code with which the vault refused it."""
    try:
        return function(*args, **members)
    except Refused as refusal:
        return refusal.args[0]
