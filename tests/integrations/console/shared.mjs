// A new team with the defaults, in Chromium: the console and `pleiad approve` have one inbox. TAP.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

const { PLEIAD, PLEIAD_HOME: home } = process.env;
const at = (name) => ['--dir', `${home}/${name}`], quorum = ['--sign-with', `${home}/cy/identity.pem`];
const waiting = () => JSON.parse(pleiad('approve', '--json', ...at('cy')));
const run = (...words) => start(PLEIAD, ...words);

pleiad('team', 'invite', '--out', 'team.json');
pleiad('join', 'team.json', '--dir', 'dora', '--no-passphrase');
pleiad('key', 'create', '--type', 'ed25519', '--name', 'release');
pleiad('policy', 'new', 'signing', '--application', 'shop', '--out', 'shop.json');
pleiad('team', 'add', '--policy', 'shop.json', 'shop', ...quorum);
for (const n of [1, 2]) writeFileSync(`v${n}.profile`, pleiad('sim', 'measure', '--as', `shop-v${n}`, '--', PLEIAD));
pleiad('profile', 'promote', '--app', 'shop', '--name', 'shop-v1', 'v1.profile', ...quorum);

const server = await startConsole(), { url } = server;
const browser = await launch();
const ann = await person(browser), ben = await person(browser);
const { step, finish } = story(browser, [ann, ben], url);
for (const page of [ann, ben]) page.setDefaultTimeout(60000);

async function visit(page, path, text) {
  await page.goto(`${url}/#/${path}`);
  await see(page, text);
}

/** Ann runs a command, and Ben opens the request that it leaves. */
async function ask(...words) {
  const job = run(...words), code = await job.find(/request (\S+) waits/);
  await job.done;
  await visit(ben, 'inbox', code);
  await look(ben, 'shared-inbox');
  await ben.locator('a.row', { hasText: code }).click();
  await see(ben, 'Approve with passkey');
}

await step('Ann and Ben register passkeys', async () => {
  await signIn(ann, pleiad('console', '--invite', 'administrator', '--name', 'ann').trim());
  await signIn(ben, pleiad('console', '--invite', 'approver', '--name', 'ben').trim());
  for (const [page, name] of [[ann, 'ann'], [ben, 'ben']]) {
    await visit(page, 'passkeys', 'Register a passkey');
    await click(page, 'Create passkey');
    await see(page, `Add ${name} to the roster`);
    const [file] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
    await file.saveAs(`${name}.json`);
    pleiad('team', 'add', name, '--passkey', `${name}.json`, ...quorum);
  }
  await ann.reload();
  await see(ann, 'In the roster for ben');
  await look(ann, 'shared-passkeys');
});

await step('a request from the command is laid out, and approved in the console', async () => {
  await ask('team', 'add', 'dora=dora/identity.pem.pub', '--group', 'release-engineers', '--reason', '<b>Joins</b> in May');
  await ben.locator('.summary li', { hasText: 'Add dora' }).first().waitFor();
  await ben.locator('.summary dd', { hasText: '<b>Joins</b> in May' }).waitFor();
  await look(ben, 'shared-request');
  await click(ben, 'Approve with passkey');
  await see(ben, 'the vaults have carried it out');
  assert.match(pleiad('team', 'show'), /dora/);
});

await step('a promotion from the console is in the status, and approved by the command', async () => {
  pleiad('profile', 'stage', '--app', 'shop', '--name', 'shop-v2', '--note', 'Fixes the rounding of invoices.',
    '--claim', 'commit=6f90040588932a35f686d010d1ee19772632da14', 'v2.profile');
  await visit(ann, 'upgrades', 'New: shop-v2');
  await look(ann, 'shared-upgrades');
  await click(ann, 'Promote');
  await click(ann, 'Request promotion');
  await click(ann, 'Approve with passkey');
  for (const text of ['Needs 1 approval', 'New: shop-v2']) await see(ann, text);
  await look(ann, 'shared-promotion');
  const [{ id, code }] = waiting(), status = run('status', ...at('cy'));
  assert.equal(await ann.locator('.code').innerText(), code);
  await status.done;
  assert.ok(status.output.includes(code), status.output);
  pleiad('approve', id, '--yes', ...at('cy'));
  assert.deepEqual(JSON.parse(pleiad('profile', 'list', '--app', 'shop', '--json')).map(({ state }) => state), ['listed', 'listed']);
  await see(ann, /the vaults have carried it out|no longer waits/);
});

await step('Ben declines a request, which the command then no longer lists', async () => {
  await ask('key', 'allow', '--key', 'release', '--to', 'dora', '--op', 'sign');
  await look(ben, 'shared-key-request');
  await click(ben, 'Decline');
  await see(ben, 'Decline this request?');
  await look(ben, 'shared-decline');
  await click(ben, 'Decline');
  await see(ben, 'This request was declined');
  assert.deepEqual(waiting(), []);
  assert.notEqual(await run('sign', '--key', 'release', '--json', 'team.json', '--dir', 'dora').done, 0);
});

await step('an unfreeze from the console is approved by the command', async () => {
  pleiad('key', 'freeze', '--key', 'release');
  await visit(ann, 'key/release', 'Unfreeze');
  await see(ann, 'Named in the policy');
  await look(ann, 'shared-key');
  await click(ann, 'Unfreeze');
  await see(ann, 'used again');
  await click(ann, 'Unfreeze');
  await see(ann, 'Needs 1 approval');
  pleiad('approve', waiting()[0].id, '--yes', ...at('cy'));
  pleiad('sign', '--key', 'release', '--json', 'team.json');
});

await step('the Team page names services and custodians, and Ann suspends an agent', async () => {
  await visit(ben, 'team', 'Custodians');
  assert.equal(await ben.getByRole('button', { name: 'Suspend' }).count(), 0);
  await visit(ann, 'team', 'Services');
  const row = (name) => ann.locator('.members tr').filter({ has: ann.locator('strong').getByText(name, { exact: true }) });
  assert.match(await row('maintainer').innerText(), /Maintainer/);
  assert.equal(await row('maintainer').getByRole('button').count(), 0);
  await click(row('agent1'), 'Suspend');
  await see(ann, 'only the quorum can undo');
  await look(ann, 'shared-suspend');
  await click(ann.locator('dialog'), 'Suspend');
  await click(ann, 'Close');
  await row('agent1').getByText('Suspended').waitFor();
  await see(ann, 'pleiad team resume agent1');
  await look(ann, 'shared-team');
  for (const width of [375, 900, 1280]) {
    await ann.setViewportSize({ width, height: 800 });
    const broken = await ann.locator('td .name').evaluateAll((all) =>
      all.filter((name) => name.offsetHeight > 1.5 * parseFloat(getComputedStyle(name).lineHeight)).map((name) => name.textContent));
    assert.deepEqual(broken, [], `at ${width} pixels`);
  }
});

await step('the Audit page has one row for each event of all keys, and marks one that a vault has missed', async () => {
  pleiad('key', 'split', '--name', 'backups', '-k', '2', '-n', '4');
  await visit(ben, 'audit', 'created the key backups');
  for (const text of ['ann created the key release', 'ann froze the key release', 'unfroze the key release', 'ann signed with the key release']) {
    assert.equal(await ben.locator('.log tr', { hasText: text }).count(), 1, text);
  }
  assert.equal(await ben.getByText('Disputed', { exact: true }).count(), 0);
  await look(ben, 'shared-audit');
  await visit(ben, 'overview', '4 of 4');
  await look(ben, 'shared-overview');
  process.kill(Number(pleiad('dev', 'status').match(/vault-4 .*?pid (\d+)/)[1]));
  await run('key', 'freeze', '--key', 'backups').done;
  await visit(ben, 'audit', 'so its entries are missing');
  await ben.locator('.log tr', { hasText: 'froze the key backups' }).getByText('3 vaults agree').waitFor();
  assert.equal(await ben.getByText('Disputed', { exact: true }).count(), 0);
  await run('dev', 'up').done;
  await visit(ben, 'audit', 'froze the key backups');
  await ben.locator('.log tr', { hasText: 'froze the key backups' }).getByText('Disputed').first().waitFor();
  await look(ben, 'shared-audit-disputed');
});

await finish();
await server.stop();
