// The passkey steps of docs/guides/keys-for-each-user.md in Chromium, on the reference deployment. With the argument
// `sealed`, its vaults are sealed. TAP.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { click, launch, look, person, pleiad, see, signIn, startConsole, story } from './harness.mjs';

const sealed = process.argv[2] === 'sealed';
const text = (path) => readFileSync(path, 'utf8');
// There is no terminal here for Ben's `pleiad approve`, so his key signs with Ann's.
const guide = text(new URL('keys-for-each-user.md', import.meta.url))
  .replaceAll(/\npleiad approve --dir (\S+)/g, ' --sign-with $1/identity.pem');
const blocks = [...guide.matchAll(/```sh\n(.*?)```/gs)].map((match) => match[1]);
const [offer, create, upgrade, readWithV2] = ['dev up', 'dear diary', 'note.description', 'pleiad unwrap']
  .map((words) => blocks.find((block) => block.includes(words)));
const run = (block, user = 'alice') => execFileSync('bash', ['-ec', block.replaceAll('alice', user).replace('note.blob', `${user}.blob`)],
  { encoding: 'utf8', stdio: 'pipe', env: { ...process.env, PATH: `${dirname(process.env.PLEIAD)}:${process.env.PATH}` } });
const note = (build, user) => run(readWithV2.replace('v2', build), user).trim();
const measurement = (build) => JSON.parse(text(`${build}.profile`)).measurements.mrenclave[0];

run(sealed ? offer : offer.replace(' --sealed', ''));
const server = await startConsole(0, '--data-owners', 'data');
const browser = await launch();
const users = { alice: await person(browser), bob: await person(browser) };
const { alice, bob } = users;
const { step, finish } = story(browser, [alice, bob], server.url);

async function reload(page, expected) {
  await page.reload();
  await see(page, expected);
}

async function choose(page, name, expected) {
  await click(page, name);
  await see(page, expected);
}

await step(`before they enrol, users are told ${sealed ? 'that the vaults are sealed' : 'who could read their key'}`, async () => {
  for (const [user, page] of Object.entries(users)) {
    await signIn(page, pleiad('console', '--invite', 'data-owner', '--name', user).trim(), 'Your keys');
    await choose(page, 'Create passkey', 'The application notes asks to read your data');
  }
  const shown = await alice.locator('body').innerText();
  assert.equal(/administrators or .*custodians could also read your data/.test(shown), !sealed);
  assert.equal(/Only these builds can read your data/.test(shown), sealed);
  assert.doesNotMatch(shown, /[0-9a-f]{32}/);
  await look(alice, 'grant-offer');
});

await step('they enrol, and version 1 creates their keys, with no change of the roster', async () => {
  const roster = pleiad('team', 'show');
  for (const [user, page] of Object.entries(users)) {
    await choose(page, 'Allow', 'has not created your key yet');
    run(create, user);
    assert.equal(note('v1', user), 'dear diary');
  }
  assert.equal(pleiad('team', 'show'), roster);
});

await step('a template is offered only once the team has approved it, which admits no build', async () => {
  run(upgrade.replace(/pleiad team add.*/, ''));
  await reload(alice, 'No new build is waiting');
  run(upgrade);
  await reload(alice, 'with a new build, notes-v2. If you decline, notes-v1 keeps its access.');
  await see(alice, 'Its provider says: \u201cAdds weekly summaries.\u201d');
  assert.doesNotMatch(await alice.locator('body').innerText(), /[0-9a-f]{32}|WIDENS/);
  await alice.getByText('Technical details').click();
  for (const build of ['v1', 'v2']) await see(alice, measurement(build));
  assert.throws(() => note('v2', 'alice'), /DENIED/);
  await look(alice, 'grant-upgrade');
});

await step('declining signs nothing and is remembered', async () => {
  const before = text('data/alice/note.grant');
  await choose(alice, 'Decline', 'You declined');
  await reload(alice, 'You declined');
  assert.doesNotMatch(await alice.locator('body').innerText(), /asks to read/);
  assert.equal(text('data/alice/note.grant'), before);
  assert.equal(note('v1', 'alice'), 'dear diary');
  await look(alice, 'grant-declined');
  await alice.getByText('Reconsider').click();
});

await step('version 2 reads only the note of the user who consents', async () => {
  renameSync('data/alice/note.key', 'elsewhere.key'); // the console needs no descriptor
  await choose(alice, 'Allow', 'You allowed it');
  renameSync('elsewhere.key', 'data/alice/note.key');
  assert.equal(note('v2', 'alice'), 'dear diary');
  assert.throws(() => note('v2', 'bob'), /DENIED/);
  assert.equal(note('v1', 'bob'), 'dear diary');
});

await step('nobody decides on a template that their page has not shown', async () => {
  await reload(bob, 'asks to read your data');
  run(upgrade.replaceAll('v2', 'v3'));
  await choose(bob, 'Allow', 'Reload the page');
  const [answer] = await Promise.all([bob.waitForResponse('**/decline'), click(bob, 'Decline')]);
  assert.equal(answer.status(), 409);
});

await step('a user who has declined one build is asked about the next', async () => {
  await reload(bob, 'asks to read your data');
  await choose(bob, 'Decline', 'You declined');
  run(upgrade.replaceAll('v2', 'v4'));
  await reload(bob, 'asks to read your data');
});

await step('a new build of the vaults is a question of its own', async () => {
  const template = JSON.parse(text('data/note.template'));
  template.vault_profiles.next = { ...JSON.parse(text('v1.profile')), config_root: ['e'.repeat(64)], measurements: { mrenclave: ['e'.repeat(64)] } };
  writeFileSync('data/note.template', JSON.stringify(template));
  run(upgrade.match(/pleiad team add.*/)[0]);
  await reload(bob, 'you LOSE it');
  assert.equal(await bob.getByRole('button', { name: 'Allow' }).count(), 2);
  await bob.getByRole('button', { name: 'Decline' }).last().click();
  await see(bob, 'You have not accepted the new build of the vaults');
  await see(bob, 'asks to read your data');
  run(upgrade.replaceAll('v2', 'v4'));
});

await step("the provider's description stays text", async () => {
  writeFileSync('data/note.description', '\ufeff<b>bold</b>\r\n');
  await reload(bob, '\u201c<b>bold</b>\u201d');
  writeFileSync('data/note.description', 'x'.repeat(3000));
  await reload(bob, 'asks to read your data');
  assert.doesNotMatch(await bob.locator('body').innerText(), /provider says/);
});

await step('the signature for one decision does not make another', async () => {
  const before = text('data/bob/note.grant');
  await bob.route('**/finish', async (route) => {
    await route.fetch({ url: route.request().url().replace('finish', 'begin'), postData: { state: 'deleted' } });
    await route.continue();
  }, { times: 1 });
  await choose(bob, 'Freeze', /challenge/i);
  assert.equal(text('data/bob/note.grant'), before);
});

await step('a user freezes, unfreezes, deletes and restores their key, even while the template is damaged', async () => {
  writeFileSync('data/note.template', '{');
  await choose(alice, 'Freeze', 'Your key is frozen');
  assert.throws(() => note('v2', 'alice'), /frozen by its owner/);
  await choose(alice, 'Unfreeze', 'Your key is active');
  await click(alice, 'Delete\u2026');
  await choose(alice, 'Delete', 'Your key is deleted');
  assert.throws(() => note('v2', 'alice'), /deleted/);
  await choose(alice, 'Restore', 'Your key is active');
  assert.equal(note('v2', 'alice'), 'dear diary');
});

await step('a decision that a vault missed is reported, and a later visit completes it', async () => {
  const [first] = JSON.parse(text('data/alice/note.key')).vaults;
  process.kill(JSON.parse(pleiad('dev', 'status', '--json')).vaults.find((vault) => vault.vault_id === first).vault_pid, 'SIGKILL');
  await choose(alice, 'Freeze', 'Not every vault has confirmed');
  assert.doesNotMatch(await alice.locator('body').innerText(), /is frozen/);
  pleiad('dev', 'up', '--team');
  // The console asks the vault again once its own probe has reached it.
  for (let tries = 0; await alice.getByText('Not every vault').count(); tries++) {
    assert.ok(tries < 600, 'the decision is not delivered');
    await reload(alice, 'Accepted builds');
  }
  assert.throws(() => note('v2', 'alice'), /frozen by its owner/);
});

await step('the page points out a grant that is somebody else\'s', async () => {
  for (const file of ['note.grant', 'note.key']) copyFileSync(`data/bob/${file}`, `data/alice/${file}`);
  await reload(alice, 'Your passkey does not own this key');
});

await finish();
await server.stop();
