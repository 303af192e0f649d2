"""An attested application that reads a token, which its team has given it."""
import pleiad

with pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True) as client:
    token = client.given_secret('mailer/api-token')
    print(f'the token has {len(token)} bytes')
