"""A mock of Intel's service for collateral."""
import http.server
import os
import shutil
import threading
import urllib.parse
from pathlib import Path

from harness.agents import path
from harness.vault_host import AUTHORITY, start_machine


class Vendor(http.server.BaseHTTPRequestHandler):
    """A PCCS that serves what the development authority has published last."""
    authority, is_away, asked = AUTHORITY, False, []
    FILES = {'tcb': ('tcb_info.json', 'TCB-Info', 'tcb.pem'),
             'identity': ('qe_identity.json', 'SGX-Enclave-Identity', 'tcb.pem'),
             'pckcrl': ('pck_crl.der', 'SGX-PCK-CRL', 'ca.pem'),
             'rootcacrl': ('root_ca_crl.der', 'Root', 'ca.pem')}

    def do_GET(self):
        self.asked.append(self.path)
        wanted = self.path.split('?')[0].split('/')[-1]
        if self.is_away or wanted not in self.FILES:
            return self.send_error(503 if self.is_away else 404)
        name, header, issuer = self.FILES[wanted]
        body = Path(self.authority, 'collateral', 'tdx' if self.path.startswith('/tdx/') else '', name).read_bytes()
        chain = Path(self.authority, issuer).read_bytes() + Path(self.authority, 'root.pem').read_bytes()
        self.send_response(200)
        self.send_header(header + '-Issuer-Chain', urllib.parse.quote(chain))
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass

    @staticmethod
    def open(address='127.0.0.1'):
        """Returns the options with which `pleiad collateral fetch` uses this service."""
        server = http.server.HTTPServer((address, 0), Vendor)
        threading.Thread(target=server.serve_forever, kwargs={'poll_interval': 3600}, daemon=True).start()
        os.mkdir('roots')
        shutil.copy(Vendor.authority + '/root.pem', 'roots')
        return ['--url', f'http://{address}:{server.server_port}', '--roots', path('roots')]

    @staticmethod
    def publish():
        """A simulated machine has the authority publish at its start, unless it has done so that day."""
        machine = start_machine(99, authority=Vendor.authority)
        machine.terminate()
        machine.wait()
