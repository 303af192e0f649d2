// Reads the lines of print_shares.c, and verifies and aggregates their signature shares. Prints TAP.
import { readFileSync } from 'node:fs';
import { ed25519, ed25519_FROST as frost } from '@noble/curves/ed25519.js';

const bytes = (hex) => Uint8Array.from(Buffer.from(hex, 'hex'));
const points = (hex) => hex.match(/.{64}/g).map(bytes);
let count = 0;
const check = (name, ok) => {
  if (typeof name !== 'string' || !name) throw new TypeError('the name comes first');
  console.log(`${ok ? 'ok' : 'not ok'} ${++count} - ${name}`);
};

console.log('1..9');
for (const line of readFileSync(0, 'utf8').trim().split('\n')) {
  const run = JSON.parse(line);
  const key = points(run.key);
  const nonces = points(run.commitments);
  const message = bytes(run.message);
  const pub = { signers: { min: key.length, max: run.n }, commitments: key, verifyingShares: {} };
  const list = [];
  const shares = {};
  for (const [i, { member, share }] of run.signers.entries()) {
    const identifier = frost.Identifier.fromNumber(member);
    pub.verifyingShares[identifier] = key
      .map((point, power) => ed25519.Point.fromBytes(point).multiply(BigInt(member ** power)))
      .reduce((a, b) => a.add(b))
      .toBytes();
    list.push({ identifier, hiding: nonces[2 * i], binding: nonces[2 * i + 1] });
    shares[identifier] = bytes(share);
  }
  const verifies = (text) => list.map(({ identifier: id }) => frost.verifyShare(pub, list, text, id, shares[id]));
  check(`${run.name}: each share verifies`, verifies(message).every(Boolean));
  check(`${run.name}: none verifies for another message`, !verifies(bytes('00')).some(Boolean));
  const signature = frost.aggregate(pub, list, message, shares);
  check(`${run.name}: the aggregate is the same valid Ed25519 signature`,
    Buffer.from(signature).toString('hex') === run.signature && ed25519.verify(signature, message, key[0]));
}
