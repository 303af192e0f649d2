"""An attested application, which creates its key when it first runs."""
from pathlib import Path

import pleiad

with pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True) as client:
    try:
        key = client.open_key('orders')
    except pleiad.NotFoundError:
        key = client.create_key('orders', 'aes256_gcm', grant=Path('billing.json').read_text())
    blob = key.wrap(b'two coffees', context=b'order 17')
    print(key.unwrap(blob, context=b'order 17').decode())
