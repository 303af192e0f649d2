"""The providers' metadata services and Azure's WireServer, on loopback. Each refuses what the real one refuses.

The WireServer follows Microsoft's "Creating generalized images without a provisioning agent"."""
import base64
import http.server
import secrets
import threading
from urllib.parse import parse_qsl, urlsplit
from xml.etree import ElementTree

CONTAINER, INSTANCE = "0c1d2e3f-0000-4000-8000-000000000001", "4a5b6c7d._vault"
GOAL = f"""<?xml version="1.0" encoding="utf-8"?>\r
<GoalState><Version>2012-11-30</Version><Incarnation>7</Incarnation>\r
<Container><ContainerId>{CONTAINER}</ContainerId><RoleInstanceList><RoleInstance>\r
<InstanceId>{INSTANCE}</InstanceId><State>Started</State></RoleInstance></RoleInstanceList></Container></GoalState>"""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def aws(self, target, _):
        if target == "PUT /latest/api/token":
            valid = 1 <= int(self.headers.get("X-aws-ec2-metadata-token-ttl-seconds", 0)) <= 21600
            return self.server.token.encode() if valid else 400
        if self.headers["X-aws-ec2-metadata-token"] != self.server.token:
            return 401
        return target == "GET /latest/user-data" and self.server.settings or 404

    def google(self, target, _):
        if self.headers["Metadata-Flavor"] != "Google":
            return 403
        return target == "GET /computeMetadata/v1/instance/attributes/pleiad-conf" and self.server.settings or 404

    def azure(self, target, query):
        if target.endswith(" /machine"):
            return self.wire_server(query["comp"]) if self.headers["x-ms-version"] == "2012-11-30" else 400
        if self.headers["Metadata"] != "true" or query.get("api-version", "") < "2021" or query.get("format") != "text":
            return 400
        return base64.b64encode(self.server.settings) if target == "GET /metadata/instance/compute/userData" else 404

    def wire_server(self, component):
        if (self.command, component) == ("GET", "goalstate"):
            return GOAL.encode()
        health, role = ElementTree.fromstring(self.body), "Container/RoleInstanceList/Role/"
        said = [health.findtext(name) for name in ("GoalStateIncarnation", "Container/ContainerId",
                                                   role + "InstanceId", role + "Health/State")]
        self.server.ready = ((self.command, component, health.tag) == ("POST", "health", "Health")
                             and said == ["7", CONTAINER, INSTANCE, "Ready"])
        return b"" if self.server.ready else 400

    def respond(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.faults:
            self.wfile.write(self.server.faults.pop(0))
            return
        url = urlsplit(self.path)
        answer = getattr(self, self.server.provider)(f"{self.command} {url.path}", dict(parse_qsl(url.query)))
        status, body = (answer, b"an error page") if isinstance(answer, int) else (200, answer)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = respond

    def log_message(self, *_):
        pass


class Metadata(http.server.ThreadingHTTPServer):
    """The next requests get the raw responses in `faults`."""

    def __init__(self, provider, settings):
        super().__init__(("127.0.0.1", 0), Handler)
        self.provider, self.settings, self.faults, self.ready = provider, settings, [], False
        self.token, self.address = secrets.token_urlsafe(), f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()
