"""Counts the requests, received bytes and syncs of the programs that run with request_count.c."""
import collections
import os
import re
import tempfile
from pathlib import Path
from typing import Any, NamedTuple

READS = 'GET ', 'POST /v1/session', 'POST /v1/team/records/read', 'POST /v1/team/records/list'


class Counted(NamedTuple):
    routes: collections.Counter[str]  # the requests, without their handles and queries
    received: int  # bytes of HTTP/2, without those of TLS
    syncs: int

    @property
    def requests(self) -> int:
        return self.routes.total()

    @property
    def writes(self) -> int:
        """The requests that can change something."""
        return sum(n for route, n in self.routes.items() if not route.startswith(READS))


class Tally:
    """`prefix` begins the command line of a program that is to be counted."""

    def __init__(self, w: Any) -> None:
        handle, self.file = tempfile.mkstemp(prefix='tally.', dir=w.dir)
        os.close(handle)
        self.prefix = ['env', f'LD_PRELOAD={w.build}/bench/librequest_count.so', f'BENCH_TALLY={self.file}']

    def take(self) -> Counted:
        """Returns what has happened since the last call."""
        events = [line.partition(' ') for line in Path(self.file).read_text().splitlines()]
        os.truncate(self.file, 0)
        routes = [re.sub(r'(?<=/)[\w.-]{22,}|\?.*', '', rest) for kind, _, rest in events if kind == 'request']
        return Counted(collections.Counter(routes), sum(int(rest) for kind, _, rest in events if kind == 'received'),
                       sum(kind == 'sync' for kind, _, _ in events))
