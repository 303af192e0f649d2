"""Keeps a note under a key that Alice owns. Run it once with the argument `enrol`."""
import sys
from pathlib import Path

import pleiad

with pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True) as client:
    grant = Path('alice.grant').read_text()  # a real service receives it from Alice
    if sys.argv[1:] == ['enrol']:
        key = client.create_owner_key(grant)
        with open('alice.key', 'xb') as file:
            file.write(key.descriptor)
        Path('alice.note').write_bytes(key.wrap(b'dear diary'))
    key = client.open_owner_key(grant, Path('alice.key').read_bytes())
    print(key.unwrap(Path('alice.note').read_bytes()).decode())
