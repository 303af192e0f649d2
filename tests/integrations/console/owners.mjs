// Two users of examples/notes decide on its next version in Chromium. TAP.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { click, launch, look, person, pleiad, see, signIn, startConsole, story } from './harness.mjs';

const read = (path) => JSON.parse(readFileSync(path));
const program = (version) => realpathSync(`${dirname(process.env.PLEIAD)}/notes-${version}`);
const notes = (version, verb, user) =>
  pleiad('sim', 'run', '--as', 'notes', '--', program(version), verb, process.env.PLEIAD_HOME, `data/${user}`);
const measurement = (version) => read(`${version}.profile`).measurements.mrenclave[0];

const server = await startConsole(0, '--data-owners', 'data');
const browser = await launch();
const users = { alice: await person(browser), bob: await person(browser) }, provider = await person(browser);
const { alice, bob } = users;
const { step, finish } = story(browser, [alice, bob, provider], server.url);

function enrol(user, change = () => {}) {
  const policy = read('policy-passkey.json');
  policy.principals.managers.user = read(`data/${user}/passkey.json`);
  policy.principals.clients.console = read('data/console.json');
  change(policy);
  writeFileSync('policy.json', JSON.stringify(policy));
  pleiad('identity', 'anchor', '--out', `data/${user}/anchor.json`);
  pleiad('grant', 'issue', '--type', 'aes256_gcm', '--count', '1', '--policy', 'policy.json',
    '--set', 'profiles.notes-v1=@v1.profile', '--out', `data/${user}/grant.json`);
  notes('v1', 'enrol', user);
  notes('v1', 'write', user);
}

async function reload(page, text) {
  await page.reload();
  await see(page, text);
}

await step('each user opens a link and creates a passkey', async () => {
  await signIn(provider, server.link);
  await provider.goto(`${server.url}/#/passkeys`);
  await provider.getByLabel('Name of their directory').fill('alice');
  await look(provider, 'owner-invite');
  await click(provider, 'Invite a data owner');
  await signIn(alice, await provider.locator('dialog pre').innerText(), 'Your keys');
  await signIn(bob, pleiad('console', '--invite', 'data-owner', '--name', 'bob').trim(), 'Your keys');
  await look(alice, 'owner-new');
  for (const page of [alice, bob]) {
    await click(page, 'Create passkey');
    await see(page, 'Your passkey is registered');
  }
  await look(alice, 'owner-empty');
});

await step('version 1 creates their keys, which need their passkeys for a new build', async () => {
  for (const version of ['v1', 'v2']) writeFileSync(`${version}.profile`, pleiad('sim', 'measure', '--as', 'notes', '--', program(version)));
  Object.keys(users).forEach((user) => enrol(user));
  await reload(alice, 'No new build is waiting');
  await see(alice, 'New builds need your passkey');
});

await step('each sees version 2 with both measurements and its provenance, and no other page', async () => {
  for (const [user, page] of Object.entries(users)) {
    pleiad('profile', 'stage', '--key', `data/${user}/note.key`, '--app', 'notes', '--name', 'notes-v2',
      '--claim', 'builder=ci.example/notes/runs/77', '--note', `Adds search to the notes of ${user}.`, 'v2.profile');
    await page.goto(`${server.url}/#/overview`);
    await reload(page, `notes of ${user}`);
    await page.getByText('Technical details').click();
    for (const text of [measurement('v1'), measurement('v2'), 'ci.example/notes']) await see(page, text);
    assert.equal(await page.locator('#nav a').count(), 0);
    assert.throws(() => notes('v2', 'read', user), /DENIED/);
  }
  assert.doesNotMatch(await alice.locator('body').innerText(), /bob/);
  await look(alice, 'owner-staged');
});

await step('one consents and one declines', async () => {
  await click(alice, 'Consent');
  await see(alice, 'You consented');
  await see(alice, 'notes-v1, notes-v2. No new build is waiting');
  await look(alice, 'owner-consented');
  await click(bob, 'Decline');
  await see(bob, 'You declined');
  await see(bob, 'notes-v1. No new build is waiting');
});

await step('version 2 reads only the first one\'s note', () => {
  assert.equal(notes('v2', 'read', 'alice'), 'a secret');
  assert.throws(() => notes('v2', 'read', 'bob'), /DENIED/);
  assert.equal(notes('v1', 'read', 'bob'), 'a secret');
});

await step('a policy that lets someone else decide is pointed out', async () => {
  mkdirSync('data/carol');
  writeFileSync('data/carol/passkey.json', readFileSync('data/bob/passkey.json'));
  enrol('carol', (policy) => {
    policy.principals.managers.support = read('data/alice/passkey.json');
    policy.mutability.profiles.approvals.of = ['managers/*'];
  });
  await signIn(bob, pleiad('console', '--invite', 'data-owner', '--name', 'carol').trim(), 'Your keys');
  await see(bob, 'lets others admit a new build');
  await look(bob, 'owner-warned');
});

await step('a consent that one vault missed is reported, and can be repeated for it', async () => {
  const policy = read('policy-passkey.json');
  Object.assign(policy.principals, { managers: { user: read('data/alice/passkey.json') }, clients: { console: read('data/console.json') } });
  policy.profiles['notes-v1'] = read('v1.profile');
  policy.operations[0].allow = ['export'];
  writeFileSync('policy.json', JSON.stringify(policy));
  pleiad('key', 'split', '--name', 'archive', '-k', '2', '-n', '4', '--policy', 'policy.json');
  symlinkSync(`${process.env.PLEIAD_HOME}/keys/archive.key`, 'data/alice/archive.key');
  pleiad('profile', 'stage', '--key', 'archive', '--app', 'notes', '--name', 'notes-v2', 'v2.profile');
  process.kill(Number(pleiad('dev', 'status').match(/vault-4 .*?pid (\d+)/)[1]), 'SIGKILL');
  await reload(alice, '1 of 4 vaults could not be read');
  await click(alice, 'Consent');
  await see(alice, '3 of 4 vaults took your decision');
  await look(alice, 'owner-partial');
  pleiad('dev', 'up');
  // The console asks the vault again once its own probe has reached it.
  for (let tries = 0; ; tries++) {
    await reload(alice, 'Builds with access');
    await alice.getByText('Asking the vaults').first().waitFor({ state: 'detached' });
    if (await alice.getByRole('button', { name: 'Consent' }).count()) break;
    assert.ok(tries < 600, 'the proposal does not come back');
  }
  await click(alice, 'Consent');
  await see(alice, 'You consented');
  const vaults = JSON.parse(pleiad('profile', 'list', '--key', 'archive', '--json'));
  assert.deepEqual(vaults.map((vault) => vault.profiles.join()), Array(4).fill('notes-v1,notes-v2'));
});

await finish();
await server.stop();
