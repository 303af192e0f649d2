"""A tap between a guest and QEMU's restricted network. It records where the guest sends, and is its DHCP server,
because QEMU's own offers neither an MTU nor routes."""
import contextlib
import socket
import struct
import threading

GUEST, ROUTER = "10.0.2.15", "10.0.2.2"
MASK, ROUTERS, MTU, LEASE_TIME, KIND, SERVER, WANTED, ROUTES = 1, 3, 26, 51, 53, 54, 55, 121  # RFC 2132 and RFC 3442
DISCOVER, OFFER, ACK = b"\1", b"\2", b"\5"
ip = socket.inet_aton
# Google's lease has no subnet, so nothing is reachable without its routes.
LEASES = {"aws": {MASK: ip("255.255.255.0"), ROUTERS: ip(ROUTER), MTU: struct.pack(">H", 9001)},
          "google": {MASK: ip("255.255.255.255"), MTU: struct.pack(">H", 1460),
                     ROUTES: b"\x20" + ip(ROUTER) + bytes(4) + b"\0" + ip(ROUTER)}}


def options_of(message):
    found, at = {}, 240
    while message[at] != 255:
        found[message[at]] = message[at + 2:at + 2 + message[at + 1]]
        at += 2 + message[at + 1]
    return found


class Wire:
    """Without a lease, QEMU answers. QEMU needs `arguments`, and must inherit `far_ends`."""

    def __init__(self, lease):
        self.lease, self.destinations, self.syslog, self.renewals = dict(lease), set(), [], 0
        near_ends, self.far_ends = zip(*(socket.socketpair() for _ in range(3)))
        self.from_guest, self.to_network, self.to_guest = near_ends
        self.arguments = [f"-chardev socket,id=wire{n},fd={end.fileno()}" for n, end in enumerate(self.far_ends)] + [
            "-object filter-redirector,id=out,netdev=net,queue=rx,outdev=wire0,indev=wire1",
            "-object filter-redirector,id=in,netdev=net,queue=tx,indev=wire2"]
        threading.Thread(target=self.relay, daemon=True).start()

    def relay(self):
        with contextlib.suppress(ConnectionError), self.from_guest.makefile("rb") as frames:
            while length := frames.read(4):
                frame, onward = frames.read(int.from_bytes(length, "big")), self.to_network
                if frame[12:14] == b"\x08\0":
                    self.destinations.add(socket.inet_ntoa(frame[30:34]))
                    port = frame[23] == socket.IPPROTO_UDP and int.from_bytes(frame[36:38], "big")
                    if port == 514:
                        self.syslog.append(frame[42:].decode())
                    if port == 67 and self.lease:
                        self.renewals += frame[30:34] == ip(ROUTER)
                        frame, onward = self.answer(frame[42:]), self.to_guest
                onward.sendall(struct.pack(">I", len(frame)) + frame)

    def answer(self, request):
        asked = options_of(request)
        options = {KIND: OFFER if asked[KIND] == DISCOVER else ACK, SERVER: ip(ROUTER),
                   LEASE_TIME: struct.pack(">I", 122),  # udhcpc takes no shorter one
                   **{code: value for code, value in self.lease.items() if code in asked[WANTED]}}
        reply = b"\2" + request[1:16] + ip(GUEST) + request[20:240]
        reply += b"".join(bytes([code, len(value)]) + value for code, value in options.items()) + b"\xff"
        header = struct.pack(">BxH4xBB", 0x45, 28 + len(reply), 64, socket.IPPROTO_UDP)
        addresses = ip(ROUTER) + ip(GUEST)
        checksum = struct.pack(">H", -int.from_bytes(header + addresses, "big") % 0xFFFF)
        return (request[28:34] + b"\x52\x55" + ip(ROUTER) + b"\x08\0" + header + checksum + addresses
                + struct.pack(">4H", 67, 68, 8 + len(reply), 0) + reply)
