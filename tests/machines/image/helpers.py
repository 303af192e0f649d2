#!/usr/bin/python3
"""The image's two unprivileged programs: pleiad-fetch against each provider's mock, and udhcpc's pleiad-lease."""
import os
import socket
import struct
import subprocess

from metadata import Metadata
from harness.e2e_scene import WAIT_S, free_port, ok, play

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"


def fetches(name, task, address, status, text):
    done = subprocess.run([os.environ["FETCH"], task, address], capture_output=True, timeout=WAIT_S)
    ok(f"{task}: {name}", done.returncode == status and (text in done.stdout if status else text == done.stdout), done)


def settings(provider):
    service = Metadata(provider, b"")
    fetches("missing settings are final", provider, service.address, os.EX_CONFIG, b"pleiad image settings")
    for service.settings in b"a = %s\r\n", "a = é\n".encode("utf-16"), b"#" * 16384:
        fetches(f"{len(service.settings)} bytes arrive unchanged", provider, service.address, 0, service.settings)
    for service.settings in b"#" * 16385, b"#" * 70000:
        fetches(f"{len(service.settings)} bytes are refused", provider, service.address, os.EX_CONFIG, b"16 KiB")


def faults():
    service = Metadata("azure", b"")
    for name, task, response, status, text in [
        ("chunks are joined", "google", CHUNKED + b"2;x\r\nab\r\nA\r\n0123456789\r\n0\r\n\r\n", 0, b"ab0123456789"),
        ("a body may end with the connection", "google", OK + b"\r\nabc", 0, b"abc"),
        ("a short body is not used", "google", OK + b"content-length: 4\r\n\r\nabc", os.EX_TEMPFAIL, b"incomplete"),
        ("nor are chunks without an end", "google", CHUNKED + b"2\r\nab\r\n", os.EX_TEMPFAIL, b"incomplete"),
        ("nor is another protocol", "google", b"SSH-2.0-server\r\n\r\n", os.EX_TEMPFAIL, b"not HTTP"),
        ("a redirect is not followed", "google", b"HTTP/1.1 302 \r\nLocation: /\r\n\r\n", os.EX_TEMPFAIL, b"302"),
        ("throttling is temporary", "azure", b"HTTP/1.1 429 \r\n\r\n", os.EX_TEMPFAIL, b"429"),
        ("user data must be base64", "azure", OK + b"\r\n!!!", os.EX_CONFIG, b"base64"),
        ("a disabled service is named", "aws", b"HTTP/1.1 403 \r\n\r\n", os.EX_CONFIG, b"IMDSv2"),
        ("a token cannot add a header", "aws", OK + b"\r\na\r\nb: c", os.EX_TEMPFAIL, b"token"),
        ("a goal state must name the machine", "azure-ready", OK + b"\r\n<Incarnation>", os.EX_TEMPFAIL, b"goal"),
    ]:
        service.faults = [response]
        fetches(name, task, service.address, status, text)
    fetches("the report is sent", "azure-ready", service.address, 0, b"")
    ok("and the WireServer accepts it", service.ready)
    fetches("a closed port is temporary", "aws", f"127.0.0.1:{free_port()}", os.EX_TEMPFAIL, b"refused")
    for address in "", "127.0.0.1", "127.0.0.1:65536", "localhost:1":
        fetches(f"the address '{address}' is refused", "aws", address, os.EX_CONFIG, b"pleiad.metadata=")


def lease(event, **variables):
    """The address, mask and name servers; the MTU; and the routes. None if nothing is passed on."""
    data = subprocess.run([os.environ["LEASE"], event], env=variables, capture_output=True, check=True).stdout
    if not data:
        return None
    address, mask, mtu, *dns = struct.unpack_from("4s4sI4s4s4s", data)
    routes = [route for present, *route in struct.iter_unpack("I4s4s4s", data[24:]) if present]
    return ([socket.inet_ntoa(a) for a in (address, mask, *dns) if any(a)], mtu,
            [" ".join(map(socket.inet_ntoa, route)) for route in routes])


def leases():
    got = lease("bound", ip="10.0.0.5", subnet="255.255.240.0", router="10.0.0.1 10.0.0.9", mtu="9001",
                dns="10.1.1.1 10.1.1.2 10.1.1.3 10.1.1.4")
    ok("a lease has its first router and three name servers", got == (
        ["10.0.0.5", "255.255.240.0", "10.1.1.1", "10.1.1.2", "10.1.1.3"], 9001, ["0.0.0.0 0.0.0.0 10.0.0.1"]), got)
    got = lease("renew", ip="10.0.0.5", router="10.0.0.9", mtu="68",
                staticroutes="10.0.0.1/32 0.0.0.0 10.255.0.0/9 10.0.0.1 10.0.0.0/33 10.0.0.1")
    ok("classless routes replace the router, and bad options are left out", got == (
        ["10.0.0.5", "255.255.255.255"], 0, ["10.0.0.1 255.255.255.255 0.0.0.0", "10.128.0.0 255.128.0.0 10.0.0.1"]),
       got)
    ok("an expired lease is empty", lease("deconfig", ip="10.0.0.5") == ([], 0, []))
    ok("a failed attempt or a bad address changes nothing", lease("leasefail") is lease("bound", ip="10.0.0") is None)


def test():
    for provider in "aws", "google", "azure":
        settings(provider)
    faults()
    leases()


play(test, lambda: None)
