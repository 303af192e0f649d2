"""A pleiad-witnessd, and an HTTP/1.1 client for it."""
import http.client
import os
import ssl
import subprocess

from harness.e2e_scene import WAIT_S, event, path, until


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


class Witnessd:
    started = []

    def __init__(self, name):
        self.log = path(name + ".log")
        with open(self.log, "w") as log:
            self.p = subprocess.Popen([os.environ["WITNESSD"], "--dir", path(name), "--logs", path("logs"), "--name",
                                       "witness.example/" + name, "--listen", "127.0.0.1:0"], stderr=log)
        Witnessd.started.append(self)
        ready = until(self.ready)
        self.key, self.port = ready["key"], int(ready["port"])

    def ready(self):
        with open(self.log) as f:
            return event(f.read(), "ready")

    def connect(self, context=None):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=context or unverified(), timeout=WAIT_S)

    @staticmethod
    def end_all():
        for w in Witnessd.started:
            w.p.terminate()
            w.p.wait(WAIT_S)


def request(connection, method, target, body=None):
    connection.request(method, target, body)
    response = connection.getresponse()
    return response.status, response.read()
