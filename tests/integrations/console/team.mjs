// A team's console in Chromium: over TLS, without the owner's key, on vaults that witness each other. TAP.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

const HOST = 'console.localhost';
const profile = (build) => JSON.stringify({
  tee: 'sim-sgx', measurements: { mrenclave: [createHash('sha256').update(build).digest('hex')] }, tcb: ['UpToDate'], platforms: 'any',
});

async function freePort() {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  return port;
}

/** Makes a certificate, and returns the hash by which Chromium accepts that one. */
function certificate() {
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', `/CN=${HOST}`,
    '-addext', `subjectAltName=DNS:${HOST}`, '-keyout', 'tls.key', '-out', 'tls.pem'], { stdio: 'pipe' });
  const spki = new X509Certificate(readFileSync('tls.pem')).publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(spki).digest('base64');
}

function share() {
  pleiad('console', '--export', 'team');
  pleiad('console', '--add-auditor', 'team/console/principal.json', '--allow-freeze');
}

pleiad('dev', 'down');
process.env.PLEIAD_HOME += '-witnessed';
const silent = new Set();
process.on('exit', () => {
  silent.forEach((pid) => process.kill(pid, 'SIGCONT'));
  pleiad('dev', 'down');
});
pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4', '--witnesses');
for (const build of ['v1', 'v2']) writeFileSync(`${build}.profile`, profile(build));
pleiad('policy', 'new', 'disk', '--app', 'billing=v1.profile', '--out', 'billing.policy');
pleiad('key', 'split', '--name', 'billing-disk', '-k', '2', '-n', '4', '--policy', 'billing.policy');
pleiad('profile', 'stage', '--key', 'billing-disk', '--app', 'billing', '--name', 'billing-v2', 'v2.profile');
share();

const port = await freePort(), url = `https://${HOST}:${port}`, pin = certificate();
const server = await startConsole(port, '--dir', 'team', '--url', url, '--tls-cert', 'tls.pem', '--tls-key', 'tls.key');
const browser = await launch(`--ignore-certificate-errors-spki-list=${pin}`);
const [ann, bob] = [await person(browser), await person(browser)];
const { step, finish } = story(browser, [ann, bob], url);
[ann, bob].forEach((page) => page.setDefaultTimeout(90000));

async function visit(page, path, text) {
  await page.goto(`${url}/#/${path}`);
  await see(page, text);
}

await step('an administrator signs in over TLS, and invites an approver by name', async () => {
  await signIn(ann, pleiad('console', '--dir', 'team', '--invite', 'administrator', '--name', 'ann').trim());
  assert.deepEqual(await ann.evaluate(() => [location.protocol, isSecureContext]), ['https:', true]);
  await visit(ann, 'passkeys', 'Invite someone');
  await click(ann, 'Invite an approver');
  await see(ann, 'Enter their name');
  await ann.getByLabel('Name of the person').fill('Bob');
  await click(ann, 'Invite an approver');
  await signIn(bob, await ann.locator('dialog pre').innerText());
  await click(ann, 'Close');
});

await step('the approver registers a passkey under that name only', async () => {
  await visit(bob, 'passkeys', 'Register a passkey');
  await bob.getByLabel('Your name').fill('ann');
  await click(bob, 'Create passkey');
  await see(bob, 'You were invited as bob');
  await bob.getByLabel('Your name').fill('bob');
  await click(bob, 'Create passkey');
  writeFileSync('bob.json', await bob.locator('dialog pre').innerText());
  await click(bob, 'Close');
  await ann.reload();
  await see(ann, 'registered by bob, invited by ann');
  await look(ann, 'team-passkeys');
});

await step('a command posts over TLS, and goes on after a tap', async () => {
  pleiad('policy', 'new', 'signing', '--approver', 'bob.json', '--auditor', 'console=team/console/principal.json', '--out', 'team.policy');
  pleiad('key', 'create', '--name', 'release', '--type', 'p256', '--policy', 'team.policy');
  pleiad('console', '--export', 'team');
  const job = start(process.env.PLEIAD, 'approval', 'request', '--op', 'sign', '--key', 'release', '--out', 'team-approved.json',
    '--to', url, '--to-ca', 'tls.pem', '--to-token', 'team/console/token', 'v1.profile');
  await bob.goto(await job.find(/Approve at +(\S+)/));
  await click(bob, 'Approve with passkey');
  assert.equal(await job.done, 0, job.output);
  assert.ok(pleiad('sign', '--key', 'release', '--approval', 'team-approved.json', '--json', 'v1.profile'));
});

await step('the overview shows each vault\'s witnesses, which limit what a key can lose', async () => {
  await visit(ann, 'overview', '4 of 4');
  await ann.locator('tr', { hasText: 'release' }).waitFor();
  const cards = await ann.locator('.vault').allInnerTexts();
  assert.deepEqual(cards.map((text) => /Witnesses\s+needs 2 of 3/.test(text)), Array(4).fill(true), cards.join());
  assert.match(await ann.locator('tr', { hasText: 'billing-disk' }).innerText(), /1 vault\s+Healthy/);
  await look(ann, 'team-overview');
});

await step('a key whose policy does not name the console says so', async () => {
  for (const name of ['backups', 'mail']) pleiad('key', 'split', '--name', name, '-k', '2', '-n', '4');
  pleiad('console', '--export', 'team');
  await ann.locator('tr', { hasText: 'backups' }).getByText('Not listed').waitFor();
  await look(ann, 'team-unlisted');
  assert.throws(share, /1 of 4 keys are not set up/); // letting it freeze `release` needs bob's approval
  await ann.locator('tr', { hasText: 'mail' }).getByText('Healthy').waitFor();
});

await step('a change that only the owner may make shows their command', async () => {
  await visit(ann, 'upgrades', 'billing-v2');
  await click(ann, 'Promote');
  await see(ann, 'This console is not the owner');
  await click(ann, 'Promote');
  await see(ann, /The owner can run: pleiad profile promote --key billing-disk [0-9a-f]{64}/);
  await look(ann, 'team-not-owner');
  await click(ann, 'Cancel');
});

await step('every page names a silent vault, and shows what the others know', async () => {
  silent.add(Number(pleiad('dev', 'status').match(/vault-4 .*?pid (\d+)/)[1]));
  silent.forEach((pid) => process.kill(pid, 'SIGSTOP'));
  for (const [path, text] of [['key/billing-disk', 'Builds with access'], ['upgrades', 'Checked 4 of 4'],
    ['audit/billing-disk', 'so its entries are missing'], ['overview', '3 of 4']]) {
    await visit(ann, path, text);
    await see(ann, /Not answering: Vault 4/);
    await look(ann, `silent-${path.split('/')[0]}`);
  }
  await ann.locator('.vault', { hasText: 'Vault 4' }).getByText('Not answering').waitFor();
});

await step('a freeze reaches the other vaults, and is shown as unfinished', async () => {
  await visit(ann, 'key/billing-disk', 'Builds with access');
  await click(ann, 'Freeze');
  await see(ann, 'Nobody can use');
  await click(ann, 'Freeze');
  await ann.locator('dialog').getByText(/3 of 4 vaults made the change. Vault 4 .* does not answer/).waitFor();
  await click(ann, 'Close');
  await see(ann, 'is unfinished');
  await ann.locator('h1').getByText('Frozen').waitFor();
  await look(ann, 'silent-unfinished');
});

await step('several unfinished changes are folded', async () => {
  for (const key of ['backups', 'mail']) {
    await ann.evaluate(async (path) => {
      const { api } = await import('/api.js');
      await api(`${path}/change`, { action: 'freeze', ...await api(`${path}/review`, { action: 'freeze' }) });
    }, `keys/${key}`);
  }
  await ann.getByText('3 changes are unfinished').click();
  await see(ann, 'Freezing mail is unfinished');
  await look(ann, 'silent-folded');
  await visit(bob, 'audit/billing-disk', 'so its entries are missing');
});

await step('when the vault returns, the freeze is finished and open pages recover', async () => {
  silent.forEach((pid) => process.kill(pid, 'SIGCONT'));
  silent.clear();
  await bob.getByText('so its entries are missing').waitFor({ state: 'detached' });
  await see(bob, '4 vaults agree');
  await ann.locator('.notices > *').first().waitFor({ state: 'detached' });
  await ann.locator('tr .badge', { hasText: 'Frozen' }).nth(3).waitFor();
  assert.equal(pleiad('key', 'status', '--key', 'billing-disk').match(/\bfrozen\b/g).length, 4);
});

await finish();
await server.stop();
