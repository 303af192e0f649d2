// A team's roster in Chromium: the Team page, enrolling passkeys, and requests that need the quorum. TAP.
import assert from 'node:assert/strict';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

pleiad('dev', 'down');
process.env.PLEIAD_HOME += '-team';
process.on('exit', () => pleiad('dev', 'down'));
pleiad('team', 'init', 'ann', '--threshold', '1', '--name', 'acme', '--no-passphrase');
pleiad('dev', 'up', '--vaults', '4', '--witnesses');
pleiad('key', 'create', '--type', 'ed25519', '--name', 'release');
pleiad('team', 'invite', '--out', 'invitation.json');
for (const name of ['bob', 'cy', 'ci']) pleiad('join', 'invitation.json', '--dir', `desk-${name}`, '--no-passphrase');
pleiad('team', 'add', '--role', 'admin', '--quorum', '2', 'bob=desk-bob/identity.pem.pub', 'cy=desk-cy/identity.pem.pub',
  '--sign-with', 'desk-bob/identity.pem');

const server = await startConsole(), { url } = server;
const browser = await launch();
const [ann, bob] = [await person(browser), await person(browser)];
const { step, finish } = story(browser, [ann, bob], url);
[ann, bob].forEach((page) => page.setDefaultTimeout(90000));

async function visit(page, path, text) {
  await page.goto(`${url}/#/${path}`);
  await see(page, text);
}

/** Saves the dialog's file, and returns the commands that the dialog shows, without `pleiad`. */
async function takeDialog(page) {
  const [file] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
  await file.saveAs(file.suggestedFilename());
  const text = await page.locator('dialog pre').innerText();
  await click(page, 'Close');
  return text.split('\n').map((line) => line.split(' ').slice(1));
}

await step('the page shows the administrators, their quorum, the vaults and the builds', async () => {
  await signIn(ann, server.link);
  await signIn(bob, pleiad('console', '--invite', 'approver', '--name', 'bob').trim());
  await ann.getByRole('link', { name: 'Team' }).click();
  const { roster } = JSON.parse(pleiad('team', 'show', '--json'));
  for (const text of ['2 of 3 administrators', `Roster ${roster.serial}`, roster.vaults[3].endpoint,
    Object.values(roster.vault_profiles[0].measurements)[0][0]]) await see(ann, text);
});

await step('one command asks for a new passkey, and another administrator agrees at a terminal', async () => {
  await visit(bob, 'passkeys', 'Register a passkey');
  await click(bob, 'Create passkey');
  await see(bob, 'Add bob to the roster');
  await look(bob, 'roster-enrol');
  const [command] = await takeDialog(bob);
  const job = start(process.env.PLEIAD, ...command, '--dir', 'desk-bob', '--to', url,
    '--to-token', `${process.env.PLEIAD_HOME}/console/token`);
  await ann.goto(await job.find(/Approve at +(\S+)/));
  await see(ann, "Accept bob's passkey");
  await click(ann, 'Sign at a terminal');
  const [approve] = await takeDialog(ann);
  pleiad(...approve, '--yes');
  assert.equal(await job.done, 0, job.output);
  await bob.reload();
  await see(bob, 'In the roster for bob');
  await look(bob, 'roster-passkeys');
});

await step('a change of the roster is shown in words, and a tap brings it into force', async () => {
  const job = start(process.env.PLEIAD, 'team', 'add', 'ci=desk-ci/identity.pem.pub', '--group', 'jobs', '--to', url,
    '--reason', '<b>Nightly</b> builds');
  await visit(bob, 'inbox', '1 request waiting');
  await look(bob, 'roster-inbox');
  await bob.locator('a.row').first().click();
  for (const text of ['Add ci as a user', 'Add ci to the group jobs.', '1 of 2 approvals', await job.find(/Code +(\S+)/)]) await see(bob, text);
  await look(bob, 'roster-request');
  await click(bob, 'Approve with passkey');
  await see(bob, 'the vaults have carried it out');
  assert.equal(await job.done, 0, job.output);
  await visit(ann, 'team', 'Other members');
  assert.match(await ann.locator('tr', { hasText: 'User' }).innerText(), /ci.*jobs/s);
  await look(ann, 'roster-team');
});

await step('deleting a key takes the requester and one more administrator', async () => {
  const job = start(process.env.PLEIAD, 'approval', 'request', '--op', 'delete', '--key', 'release', '--out', 'delete.json', '--to', url);
  await bob.goto(await job.find(/Approve at +(\S+)/));
  for (const text of ['team/ann', '0 of 1 approval', 'Same as at the vaults']) await see(bob, text);
  await look(bob, 'roster-key-request');
  await click(bob, 'Approve with passkey');
  assert.equal(await job.done, 0, job.output);
  pleiad('key', 'delete', '--key', 'release', '--approval', 'delete.json');
});

await finish();
await server.stop();
