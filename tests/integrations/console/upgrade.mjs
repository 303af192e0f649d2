// An application with a signing key and a disk is upgraded from the shared console, in Chromium. TAP.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

const { PLEIAD, PLEIAD_HOME: home } = process.env;
const quorum = ['--sign-with', `${home}/cy/identity.pem`], anchor = `${home}/anchor.json`;
const NOTE = '<img src=x onerror=alert(1)> Adds carts';

/** The words that start `pleiad` as this version of the shop. */
const version = (n) => ['--as', `shop-v${n}`, '--measured', anchor, '--', PLEIAD];
const runs = (n, ...words) =>
  start(PLEIAD, 'sim', 'run', '--socket', `${home}/machine-0/simd.sock`, ...version(n), ...words, '--anchor', anchor).done.then((status) => status === 0);
const folder = ['--dir', `${home}/app`];
const creates = (n, name) => runs(n, 'key', 'create', '--type', 'ed25519', '--name', name, '--grant', 'signing.json', ...folder);
const access = async (n) =>
  [await runs(n, 'sign', '--key', 'release', '--json', 'team.json', ...folder), await runs(n, 'luks', 'open', '--test', 'disk.img', ...folder)];
const stage = (n, ...words) =>
  pleiad('profile', 'stage', '--app', 'shop', '--name', `shop-v${n}`, ...words, `v${n}.profile`, '--dir', 'deployer');

pleiad('team', 'invite', '--out', 'team.json');
for (const name of ['server', 'deployer']) pleiad('join', 'team.json', '--dir', name, '--no-passphrase');
pleiad('team', 'add', 'console=server/identity.pem.pub', '--group', 'auditors', ...quorum);
pleiad('team', 'add', 'deployer=deployer/identity.pem.pub', '--role', 'creator', ...quorum);
for (const kind of ['signing', 'disk']) {
  pleiad('policy', 'new', kind, '--application', 'shop', '--out', `${kind}.json`);
  pleiad('team', 'add', '--policy', `${kind}.json`, `shop-${kind}`, ...quorum);
}
for (const n of [1, 2, 3]) writeFileSync(`v${n}.profile`, pleiad('sim', 'measure', ...version(n)));
pleiad('profile', 'promote', '--app', 'shop', '--name', 'shop-v1', 'v1.profile', ...quorum);
assert.ok(await creates(1, 'release'));
assert.ok(await runs(1, 'luks', 'format', '--grant', 'disk.json', '--name', 'data', 'disk.img', ...folder));

// A shared console needs --url, and so must know its port.
const first = await startConsole(0, '--dir', 'server'), { url } = first;
await first.stop();
const server = await startConsole(new URL(url).port, '--dir', 'server', '--url', url);
const browser = await launch();
const ann = await person(browser), ben = await person(browser);
const { step, finish } = story(browser, [ann, ben], url);
for (const page of [ann, ben]) page.setDefaultTimeout(90000);

const section = (page, name) => page.locator('.application .build').filter({ has: page.getByRole('heading', { name }) });

async function openUpgrades(page) {
  await page.goto(`${url}/#/upgrades`);
  await see(page, 'for builds outside these lists');
}

await step('Ann and Ben register passkeys', async () => {
  for (const [page, name, role] of [[ann, 'ann', 'administrator'], [ben, 'ben', 'approver']]) {
    await signIn(page, pleiad('console', '--dir', 'server', '--invite', role, '--name', name).trim());
    await page.goto(`${url}/#/passkeys`);
    await see(page, 'Register a passkey');
    await click(page, 'Create passkey');
    await see(page, `Add ${name} to the roster`);
    const [file] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
    await file.saveAs(`${name}.json`);
    pleiad('team', 'add', name, '--passkey', `${name}.json`, ...quorum);
  }
});

await step('one card has the listed and the staged builds, whose note stays text', async () => {
  stage(2, '--note', NOTE, '--claim', 'commit=<b>4f2a91c</b>');
  stage(3);
  await openUpgrades(ann);
  for (const text of [NOTE, '<b>4f2a91c</b>', 'Staged by deployer', 'not verified', 'Now: shop-v1', 'New: shop-v2']) await see(ann, text);
  assert.equal(await ann.locator('main .card').count(), 1);
  assert.equal(await ann.locator('main img, main b').count(), 0);
  await look(ann, 'upgrade-staged');
  await openUpgrades(ben);
  assert.equal(await ben.locator('.application button').count(), 0);
});

await step('Ann discards one', async () => {
  await click(section(ann, 'shop-v3'), 'Discard');
  await see(ann, 'pleiad profile revoke --app shop shop-v3');
  await look(ann, 'upgrade-discard');
  await click(ann.locator('dialog'), 'Discard');
  await section(ann, 'shop-v3').waitFor({ state: 'detached' });
  await section(ann, 'shop-v2').waitFor();
  assert.equal(await section(ann, 'shop-v3').count(), 0);
});

await step('her passkey asks for the promotion of the other, which gives no access yet', async () => {
  await click(section(ann, 'shop-v2'), 'Promote');
  await click(ann, 'Request promotion');
  await see(ann, 'Let the build shop-v2 use ALL keys');
  await click(ann, 'Approve with passkey');
  await see(ann, '1 of 2 approvals');
  assert.match(await ann.locator('h1').innerText(), /^ann\b/);
  await look(ann, 'upgrade-request');
  await openUpgrades(ann);
  await see(ann, 'Waits for approval');
  assert.deepEqual([await access(1), await access(2)], [[true, true], [false, false]]);
});

await step('Ben approves it in the inbox, and both versions work', async () => {
  await ben.goto(`${url}/#/inbox`);
  await ben.locator('a.row', { hasText: 'shop-v2' }).click();
  await click(ben, 'Approve with passkey');
  await see(ben, 'the vaults have carried it out');
  assert.deepEqual([await access(1), await access(2)], [[true, true], [true, true]]);
  assert.ok(await creates(1, 'late') && await creates(2, 'new'));
});

await step("one tap of Ann's retires version 1 from the key and the disk", async () => {
  await ann.reload();
  await click(section(ann, 'shop-v1'), 'Retire');
  await see(ann, 'pleiad profile retire --app shop shop-v1');
  await look(ann, 'upgrade-retire');
  await click(ann, 'Retire with passkey');
  await see(ann, 'shop-v1 is retired');
  assert.deepEqual([await access(1), await access(2)], [[false, false], [true, true]]);
  await click(ann, 'Close');
  await see(ann, 'Retired by ann');
  await look(ann, 'upgrade-retired');
});

await step("the audit page has the disk's log, with the build behind each use", async () => {
  await ben.goto(`${url}/#/audit`);
  const disk = ben.locator('option', { hasText: 'shop-disk/data' });
  await ben.getByLabel('Key').first().selectOption(await disk.getAttribute('value'));
  for (const text of ['build shop-v1', 'build shop-v2']) await see(ben, text);
  await look(ben, 'upgrade-audit');
});

await step("a key's page has its real name, and leads to the list", async () => {
  await ann.goto(`${url}/#/overview`);
  await ann.getByRole('link', { name: 'shop-signing/release' }).click();
  await see(ann, 'The listed builds of shop');
  assert.doesNotMatch(await ann.locator('main').innerText(), /app\.shop/);
  assert.equal(await ann.getByRole('button', { name: 'Retire' }).count(), 0);
});

await finish();
await server.stop();
