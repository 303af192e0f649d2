// The reference deployment in Chromium: Ann runs ordinary commands, and Ben's passkey completes them. TAP.
import assert from 'node:assert/strict';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

const quorum = ['--sign-with', `${process.env.PLEIAD_HOME}/cy/identity.pem`];
pleiad('team', 'invite', '--out', 'team.json');
for (const name of ['server', 'dora']) pleiad('join', 'team.json', '--dir', name, '--no-passphrase');
pleiad('team', 'add', 'console=server/identity.pem.pub', '--group', 'auditors', ...quorum);
for (const name of ['orders', 'release']) pleiad('key', 'create', '--type', 'ed25519', '--name', name);

const server = await startConsole(0, '--dir', 'server'), { url } = server;
const browser = await launch();
const ben = await person(browser);
const { step, finish } = story(browser, [ben], url);
ben.setDefaultTimeout(90000);

/** Ann runs a command, and Ben opens the request that it leaves. */
async function ask(name, ...words) {
  const job = start(process.env.PLEIAD, ...words);
  const code = await job.find(/request (\S+) waits/);
  await job.done;
  await ben.goto(`${url}/#/inbox`);
  for (const text of [code, '1 request waiting', 'Made by ann']) await see(ben, text);
  assert.equal(await ben.locator('#tab-inbox .count').innerText(), '1');
  await look(ben, `waiting-${name}-inbox`);
  await ben.locator('a.row', { hasText: code }).click();
  await see(ben, 'Approve with passkey');
  await look(ben, `waiting-${name}`);
}

async function approve() {
  await click(ben, 'Approve with passkey');
  await see(ben, 'the vaults have carried it out');
}

const signs = (...words) => start(process.env.PLEIAD, 'sign', '--json', 'team.json', ...words).done.then((status) => status === 0);

await step('Ben registers a passkey', async () => {
  await signIn(ben, pleiad('console', '--dir', 'server', '--invite', 'approver', '--name', 'ben').trim());
  await ben.goto(`${url}/#/passkeys`);
  await see(ben, 'Register a passkey');
  await click(ben, 'Create passkey');
  await see(ben, 'Add ben to the roster');
  const [file] = await Promise.all([ben.waitForEvent('download'), click(ben, 'Download')]);
  await file.saveAs('ben.json');
  pleiad('team', 'add', 'ben', '--passkey', 'ben.json', ...quorum);
});

await step('a tap adds a member, whose reason stays text', async () => {
  await ask('member', 'team', 'add', 'dora=dora/identity.pem.pub', '--reason', '<b>Joins</b> in May');
  await see(ben, '<b>Joins</b> in May');
  await ben.getByRole('heading', { level: 1, name: 'ann asks to add the member dora' }).waitFor();
  await approve();
  assert.match(pleiad('team', 'show'), /dora/);
});

await step('two taps unfreeze two keys', async () => {
  pleiad('key', 'freeze', '--key', 'orders,release');
  await ask('unfreeze', 'key', 'unfreeze', '--key', 'orders,release', '--yes');
  await see(ben, 'Tap 1 of 2');
  await click(ben, 'Approve with passkey');
  await see(ben, 'Tap 2 of 2');
  assert.equal(await signs('--key', 'orders'), false);
  await approve();
  assert.ok(await signs('--key', 'orders') && await signs('--key', 'release'));
});

await step('a tap changes a policy, which is shown whole only on request', async () => {
  await ask('policy', 'key', 'allow', '--key', 'release', '--to', 'dora', '--op', 'sign');
  assert.doesNotMatch(await ben.locator('main').innerText(), /mutability/);
  await ben.getByText('The exact statements').click();
  await ben.getByText('The policy of \u201crelease\u201d').click();
  await see(ben, '"mutability"');
  await approve();
  assert.ok(await signs('--key', 'release', '--dir', 'dora'));
});

await finish();
await server.stop();
