// Draws what `pleiad approval request --to` prints on a terminal, and reads its QR code with zbarimg. TAP.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { pleiad, start, startConsole } from './harness.mjs';

const CELL = 6, BORDER = 4; // pixels of half a character, and characters around the code
const HALVES = { '\u2588': [1, 1], '\u2580': [1, 0], '\u2584': [0, 1], ' ': [0, 0] };

/** A PGM image of white-on-black lines, on a terminal whose own background is `around`. */
function draw(lines, around) {
  const rows = lines.flatMap((line) => [0, 1].map((half) => [...line].map((character) => 255 * HALVES[character][half])));
  const width = (rows[0].length + 2 * BORDER) * CELL, height = (rows.length + 2 * BORDER) * CELL;
  const pixels = Uint8Array.from({ length: width * height }, (_, i) =>
    rows[Math.floor(i / width / CELL) - BORDER]?.[Math.floor(i % width / CELL) - BORDER] ?? around);
  return Buffer.concat([Buffer.from(`P5 ${width} ${height} 255\n`), pixels]);
}

const server = await startConsole();
pleiad('key', 'create', '--name', 'qr', '--type', 'p256');
const job = start('script', '-qec', `"$PLEIAD" approval request --op sign --key qr --to ${server.url} package.json`, '/dev/null');
const link = await job.find(/Approve at +(\S+)/);
const lines = job.output.split('\x1b[97;40m').slice(1).map((line) => line.split('\x1b[0m')[0]);
for (const [i, [name, around]] of Object.entries({ dark: 0, light: 255 }).entries()) {
  writeFileSync('qr.pgm', draw(lines, around));
  assert.equal(execFileSync('zbarimg', ['--quiet', '--raw', '--nodbus', 'qr.pgm'], { encoding: 'utf8' }).trim(), link);
  console.log(`ok ${i + 1} - the QR code on a ${name} terminal is the request's link`);
}
job.child.kill();
await job.done;
await server.stop();
console.log('1..2');
