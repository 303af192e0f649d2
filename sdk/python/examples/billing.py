"""An attested application. Run it once with the argument `create` to create its key."""
import sys
from pathlib import Path

import pleiad

with pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True) as client:
    if sys.argv[1:] == ['create']:
        client.create_key('orders', 'aes256_gcm', grant=Path('billing-encryption.json').read_text())
    key = client.open_key('orders')
    blob = key.wrap(b'two coffees', context=b'order 17')
    print(key.unwrap(blob, context=b'order 17').decode())
