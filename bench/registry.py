"""The registry's row: the cost of a page in etcd with 100 and with 10,000 entries."""
import os
from typing import Any

from etcd import Cluster
from report import Row


def measure(bench: Any) -> Any:
    """Three etcd members run on loopback with TLS, and both pages have 65 entries."""
    row = Row('registry-etcd', 'A page of the registry in etcd', ['bench_registry URL FOLDER fill|page ENTRIES'])
    os.mkdir(bench.w.path('etcd'))
    cluster = Cluster(bench.w.path('etcd'))
    try:
        cluster.start()
        url = cluster.url()
        counts = (100, 300) if bench.quick else (100, 10000)

        def run(verb: str, count: int) -> str:
            return str(bench.w.run(['bench_registry', f'{url}/{count}', cluster.folder, verb, str(count)]))

        def page_ms(count: int) -> Any:
            return lambda: float(run('page', count))

        for count in counts:
            run('fill', count)
        bench.turns(row, 'the first page', 'ms', {f'pleiad, {count:,} entries': page_ms(count) for count in counts})
    finally:
        cluster.close()
    return row
