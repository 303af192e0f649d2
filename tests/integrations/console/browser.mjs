// Two managers use the console in Chromium. TAP. With SCREENSHOTS=DIR it also saves every page.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { click, launch, look, person, pleiad, see, signIn, start, startConsole, story } from './harness.mjs';

const HOSTILE = '<img src=x onerror=alert(1)><script>alert(2)</script>';
const digest = (text) => createHash('sha256').update(text).digest('hex');
const profile = (build) => ({ tee: 'sim-sgx', measurements: { mrenclave: [digest(build)] }, tcb: ['UpToDate'], platforms: 'any' });
const save = (name, json) => writeFileSync(name, JSON.stringify(json));

let server = await startConsole();
const browser = await launch();
const [alice, bob, guest] = [await person(browser), await person(browser), await person(browser)];
const { step, finish } = story(browser, [alice, bob, guest], server.url);

async function visit(page, path, text) {
  await page.goto(`${server.url}/#/${path}`);
  await see(page, text);
}

/** Runs `pleiad approval request --to`, and then the operation with its result. */
async function request(name, ask, operation = 'true') {
  const job = start('sh', '-c',
    `"$PLEIAD" approval request --to ${server.url} --out ${name}.json ${ask} && ${operation.replace('APPROVAL', `--approval ${name}.json`)}`);
  return Object.assign(job, { link: await job.find(/Approve at +(\S+)/), code: await job.find(/Code +(\S+)/) });
}

async function approve(page, link, text) {
  await page.goto(link);
  await click(page, 'Approve with passkey');
  await see(page, text);
}

async function register(page, name) {
  await visit(page, 'passkeys', 'Register a passkey');
  await page.getByLabel('Your name').fill(name);
  await page.keyboard.press('Enter');
  const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
  await download.saveAs(`${name}.json`);
  await look(page, 'principal');
  await click(page, 'Close');
  await see(page, 'Registered');
  return { [name]: JSON.parse(readFileSync(`${name}.json`)) };
}

function makeKeys(managers) {
  const approvals = { of: ['managers/*'], at_least: 2, fresh_for: '1h' }, guard = { by: ['owner/*'], approvals };
  const base = {
    pleiad_policy: 1, salt: 'AAAAAAAAAAAAAAAAAAAAAA', owner_quorum: 1,
    principals: { owner: { me: { kind: 'key', spki_sha256: '0'.repeat(64) } }, managers },
    mutability: { profiles: guard, lifecycle_acts: guard, narrow: { by: ['owner/*'] } },
  };
  const read = { id: 'look', allow: ['describe', 'list', 'read_policy', 'audit'], to: ['owner/*'] };
  pleiad('policy', 'new', 'signing', '--approver', 'alice.json', '--approver', 'bob.json', '--out', 'release.policy');
  save('disk.policy', {
    ...base,
    principals: {
      ...base.principals, apps: { billing: { kind: 'tee', profiles: ['billing-v1'] } },
      clients: { ci: { kind: 'key', spki_sha256: digest('ci') } },
    },
    profiles: { 'billing-v1': profile('v1') }, staging: { by: ['owner/*'] },
    operations: [read, { id: 'boot', allow: ['export'], to: ['apps/billing'] }],
  });
  pleiad('key', 'create', '--name', 'release', '--type', 'p256', '--policy', 'release.policy');
  pleiad('key', 'create', '--name', 'web-tls', '--type', 'p256', '--replicas', '3');
  pleiad('key', 'split', '--name', 'billing-disk', '-k', '2', '-n', '4', '--policy', 'disk.policy');
  pleiad('key', 'split', '--name', 'backups', '-k', '3', '-n', '4');
}

function stage(build, note) {
  save('build.profile', profile(build));
  pleiad('profile', 'stage', '--key', 'billing-disk', '--app', 'billing', '--name', `billing-${build}`, '--note', note,
    '--claim', `commit=${digest(note).slice(0, 40)}`, '--claim', 'builder=ci.example/billing/runs/4182', 'build.profile');
}
const profiles = () => JSON.parse(pleiad('profile', 'list', '--key', 'billing-disk', '--json')).map((vault) => vault.profiles.join());

await step('a link signs in one browser, once', async () => {
  await visit(guest, 'inbox', 'Sign in with a link');
  await look(guest, 'signed-out');
  await signIn(alice, server.link);
  await guest.goto(server.link);
  await click(guest, 'Sign in');
  await see(guest, 'This link has been used');
  await look(guest, 'enter');
});

await step('every page has an empty state', async () => {
  for (const [path, text] of [['inbox', 'Nothing is waiting'], ['overview', 'No keys yet'], ['upgrades', 'No build is waiting'],
    ['audit', 'No keys yet'], ['passkeys', 'Invite someone']]) {
    await visit(alice, path, text);
    await look(alice, `${path}-empty`);
  }
});

await step('two managers register passkeys, which vaults accept in a policy', async () => {
  await alice.getByLabel('Name of the person').fill('bob');
  await click(alice, 'Invite an approver');
  const link = await alice.locator('dialog pre').innerText();
  await look(alice, 'invite');
  await click(alice, 'Close');
  await signIn(bob, link);
  makeKeys({ ...await register(bob, 'bob'), ...await register(alice, 'alice') });
  await look(alice, 'passkeys');
  writeFileSync('app.tar', 'version 2');
  stage('v2', 'Fixes the rounding of invoices.');
});

const SIGN = '--op sign --key release app.tar';
const PROMOTE = '--key billing-disk --as owner --identity deployer.pem';
let signing, promotion;

await step('a signature and a promotion wait in the inbox, with the terminal\'s code', async () => {
  signing = await request('sign', SIGN, '"$PLEIAD" sign --key release APPROVAL app.tar >app.sig');
  await visit(alice, 'inbox', '1 request waiting');
  await alice.getByRole('link', { name: 'Sign with' }).focus(); // It must keep the focus when the next request arrives.
  const [{ becomes, pending }] = JSON.parse(pleiad('profile', 'review', '--key', 'billing-disk', '--json', 'billing-v2'));
  const id = Buffer.from(pending[0].id, 'base64url').toString('hex');
  promotion = await request('promote', `--op promote --profile billing-v2 ${PROMOTE}`,
    `"$PLEIAD" profile promote ${PROMOTE} APPROVAL --yes --seen ${becomes} ${id}`);
  await see(alice, '2 requests waiting');
  await alice.keyboard.press('Enter');
  await see(alice, digest('version 2'));
  assert.equal(await alice.locator('.code').innerText(), signing.code);
});

await step('one approval is not enough, and cannot be given twice', async () => {
  await approve(alice, signing.link, '1 of 2 approvals');
  await signing.find(/(Waiting for 1 more)/);
  await look(alice, 'request-sign');
  await approve(alice, signing.link, 'has already approved');
  assert.equal(signing.child.exitCode, null);
});

await step('an assertion that is replayed for another request is refused', async () => {
  await bob.goto(promotion.link);
  await see(bob, digest('v2'));
  await bob.route('**/approve', (route) => route.continue({ url: `${server.url}/api/requests/${signing.link.slice(-64)}/approve` }), { times: 1 });
  await approve(bob, promotion.link, 'challenge is not the SHA-256 of this statement');
  await look(bob, 'request-refused');
});

await step('a request whose challenge was altered is refused', async () => {
  await guest.route('**/api/requests/*', async (route) => {
    const json = await (await route.fetch()).json();
    json.summary.challenge = 'A'.repeat(43);
    await route.fulfill({ json });
  }, { times: 1 });
  await guest.goto(signing.link);
  await see(guest, 'This request was altered');
});

await step('a passkey that the policy does not name signs nothing', async () => {
  await approve(guest, promotion.link, 'Nothing was signed');
  await look(guest, 'request-guest');
});

await step('a restart loses no request, signature or session', async () => {
  assert.equal(await server.stop(), 0);
  server = await startConsole(new URL(server.url).port);
  await visit(alice, 'inbox', '1 of 2 approvals');
});

await step('after the second approval the signature is made', async () => {
  await approve(bob, signing.link, 'The requester has collected');
  assert.equal(await signing.done, 0, signing.output);
  assert.equal(readFileSync('app.sig').length, 64);
});

await step('the approval cannot be used again', async () => {
  assert.throws(() => pleiad('sign', '--key', 'release', '--approval', 'sign.json', 'app.tar'), /STATEMENT_SPENT/);
  assert.equal(await bob.getByRole('button', { name: 'Approve' }).count(), 0);
});

await step('a request that lies about the policy shows what the vaults hold', async () => {
  writeFileSync('honest.json', pleiad('approval', 'request', ...`--op promote --profile billing-v2 ${PROMOTE}`.split(' ')));
  const headers = { Authorization: `Bearer ${readFileSync(`${process.env.PLEIAD_HOME}/console/token`)}` };
  const body = execFileSync('./forge.py', ['honest.json']);
  const { id, link } = await (await fetch(`${server.url}/inbox`, { method: 'POST', headers, body })).json();
  await guest.route('**/check', (route) => route.abort(), { times: 1 });
  await guest.goto(link);
  await see(guest, 'clients/ci (claimed)');
  await see(guest, 'Now: billing-v1 (claimed)');
  await visit(alice, 'inbox', 'Does not match');
  await visit(alice, `request/${id}`, 'it was forged, or has changed');
  await see(alice, digest('v1'));
  assert.doesNotMatch(await alice.locator('main').innerText(), /clients\/ci|1{64}/);
  await look(alice, 'request-forged');
  await visit(alice, `request/${promotion.link.slice(-64)}`, 'Same as at the vaults');
  await fetch(`${server.url}/api/requests/${id}/decline`, {
    method: 'POST', body: '{}',
    headers: { Origin: server.url, Authorization: `Bearer ${await alice.evaluate(() => localStorage.getItem('pleiad-session'))}` },
  });
});

await step('both approve the promotion, and the command finishes', async () => {
  await approve(alice, promotion.link, '1 of 2 approvals');
  await see(alice, 'Same as at the vaults');
  await look(alice, 'request-promote');
  await approve(bob, promotion.link, '2 of 2 approvals');
  assert.equal(await promotion.done, 0, promotion.output);
  assert.deepEqual(profiles(), Array(4).fill('billing-v1,billing-v2'));
});

await step('an expired request is refused with the reason', async () => {
  const file = JSON.parse(pleiad('approval', 'request', ...SIGN.split(' ')));
  const soon = new Date(Date.now() + 5000).toISOString().replace(/\.\d+/, '');
  const body = JSON.stringify(file).replaceAll(file.statement.exp, soon);
  const headers = { Authorization: `Bearer ${readFileSync(`${process.env.PLEIAD_HOME}/console/token`)}` };
  const { link } = await (await fetch(`${server.url}/inbox`, { method: 'POST', headers, body })).json();
  await alice.goto(link);
  await see(alice, 'This request has expired');
  await look(alice, 'request-expired');
});

await step('a request under an invented name shows the real key and claims no sender', async () => {
  const body = JSON.stringify({ ...JSON.parse(pleiad('approval', 'request', ...SIGN.split(' '))), name: 'test' });
  const headers = { Authorization: `Bearer ${readFileSync(`${process.env.PLEIAD_HOME}/console/token`)}` };
  const { id, receipt } = await (await fetch(`${server.url}/inbox`, { method: 'POST', headers, body })).json();
  await visit(alice, 'inbox', '1 request waiting');
  assert.equal(await alice.getByText(/this console|\u201ctest\u201d/i).count(), 0);
  await visit(alice, `request/${id}`, 'acts on the key \u201crelease\u201d');
  await fetch(`${server.url}/inbox/${id}`, { method: 'POST', headers, body: JSON.stringify({ outcome: 'withdrawn', receipt }) });
});

await step('a declined request ends the command with the reason', async () => {
  const job = await request('declined', SIGN);
  await bob.goto(job.link);
  await click(bob, 'Decline');
  await bob.getByLabel('Reason').fill('Not this build');
  await click(bob, 'Decline');
  assert.equal(await job.done, 1);
  assert.match(job.output, /Not this build.*APPROVAL_REFUSED/);
});

await step('the agent\'s request is approved on the page, and ssh-keygen goes on', async () => {
  const agent = start(process.env.PLEIAD, 'agent', '--socket-dir', 'agent', '--to', server.url);
  await agent.find(/(SSH_AUTH_SOCK)/);
  writeFileSync('release.pub', pleiad('key', 'public', '--key', 'release', '--format', 'ssh'));
  const job = start('env', 'SSH_AUTH_SOCK=agent/ssh.sock', 'ssh-keygen', '-Y', 'sign', '-f', 'release.pub', '-n', 'file', 'app.tar');
  await visit(alice, 'inbox', '1 request waiting');
  await see(alice, 'owner/me \u00b7 from agent');
  await look(alice, 'inbox');
  await alice.getByRole('link', { name: '0 of 2' }).click();
  await see(alice, 'agent on');
  await approve(alice, alice.url(), '1 of 2 approvals');
  await approve(bob, alice.url(), 'carried it out');
  assert.equal(await job.done, 0, job.output);
  agent.child.kill();
  await agent.done;
});

await step('hostile provenance stays text, and an approver cannot promote', async () => {
  stage('v3', 'Adds reminders for overdue invoices.');
  stage('v4', HOSTILE);
  await visit(bob, 'upgrades', HOSTILE);
  assert.equal(await bob.locator('main img, main script, main button').count(), 0);
});

await step('an administrator drops one build, and promotes another with both approvals', async () => {
  await visit(alice, 'upgrades', 'Checked 4 of 4');
  await look(alice, 'upgrades');
  await alice.locator('.card', { hasText: 'billing-v4' }).getByRole('button', { name: 'Drop' }).click();
  await see(alice, 'The proposal is removed');
  await click(alice, 'Drop');
  await click(alice, 'Close');
  await alice.getByText('billing-v4').first().waitFor({ state: 'detached' });
  await click(alice, 'Promote');
  await see(alice, 'The new build will');
  await look(alice, 'review');
  await click(alice, 'Promote');
  await see(alice, '0 of 2 approvals');
  await approve(alice, alice.url(), '1 of 2 approvals');
  await approve(bob, alice.url(), 'carried it out');
  assert.deepEqual(profiles(), Array(4).fill('billing-v1,billing-v2,billing-v3'));
});

await step('a staged vault build is compared with the present ones', async () => {
  const cells = await alice.evaluate(async ([now, next]) => {
    const { stagedCards } = await import('/upgrades.js');
    const staged = [{ id: 'AA', expires: '2030-01-01T00:00:00Z', document: { app: '@vault', name: 'next', profile: next } }];
    const key = { name: 'key', vaults: [{ policy: { principals: {}, vault_profiles: { now } }, staged }] };
    return stagedCards({ session: null }, key)[0].textContent;
  }, [profile('v1'), profile('v2')]);
  assert.ok(cells.includes(digest('v1')) && cells.includes(digest('v2')), cells);
});

await step('an administrator retires the old build', async () => {
  await visit(alice, 'key/billing-disk', 'Builds with access');
  await look(alice, 'key');
  await alice.locator('.row', { hasText: 'billing-v1' }).getByRole('button').click();
  await see(alice, 'loses its access');
  await click(alice, 'Retire');
  await click(alice, 'Close');
  assert.deepEqual(profiles(), Array(4).fill('billing-v2,billing-v3'));
});

async function addPasskey(name, key) {
  await visit(alice, 'passkeys', 'Registered');
  await alice.locator('.row', { hasText: name }).getByRole('button', { name: 'Add to a key' }).click();
  await alice.locator('dialog select').first().selectOption(key);
  await click(alice, 'Review');
  await see(alice, 'Widens access');
  await click(alice, 'Add');
}

await step('a passkey is added to a policy at once, or after approval', async () => {
  await addPasskey('bob', 'backups');
  await see(alice, 'All vaults have made the change');
  await visit(alice, 'key/backups', 'bob (passkey)');
  await register(bob, 'bob-phone');
  await addPasskey('bob-phone', 'release');
  await see(alice, '0 of 2 approvals');
  await look(alice, 'request-policy');
  await approve(alice, alice.url(), '1 of 2 approvals');
  await approve(bob, alice.url(), 'carried it out');
  await visit(alice, 'key/release', 'bob-phone (passkey)');
});

await step('the history shows denials with their reason, and approvers', async () => {
  await visit(bob, 'audit/release', 'created the key release');
  await see(bob, /approved by managers\/alice/);
  await look(bob, 'audit');
  await bob.getByLabel('Show').selectOption('denied');
  await see(bob, 'has already been used');
  await see(bob, 'Approvals are missing or too old (0 of 2)');
  await look(bob, 'audit-denials');
  assert.equal(await bob.getByText('created the key').count(), 0);
});

await step('a key is frozen and unfrozen', async () => {
  await visit(alice, 'key/web-tls', 'Healthy');
  for (const [action, effect, state] of [['Freeze', 'Nobody can use', 'Frozen'], ['Unfreeze', 'used again', 'Healthy']]) {
    await click(alice, action);
    await see(alice, effect);
    await click(alice, action);
    await click(alice, 'Close');
    await alice.locator('h1').getByText(state).waitFor();
  }
});

await step('a vault that is down shows as down, and blocks nothing', async () => {
  stage('v5', 'Waits while a vault is down.');
  await visit(alice, 'overview', '4 of 4');
  await look(alice, 'overview');
  const vault = pleiad('dev', 'status').match(/vault-4 .*?pid (\d+)/)[1];
  process.kill(Number(vault));
  await see(alice, '3 of 4');
  await alice.locator('.vault', { hasText: 'Vault 4' }).getByText('Down').waitFor();
  assert.match(await alice.locator('tr', { hasText: 'billing-disk' }).innerText(), /1 vault\s+Degraded/);
  assert.match(await alice.locator('.total', { hasText: 'Secrets' }).innerText(), /\d+ degraded/);
  assert.match(await alice.locator('.advice').innerText(), /Run: pleiad /);
  await look(alice, 'overview-degraded');
  await visit(alice, 'audit/billing-disk', 'so its entries are missing');
});

await step('a change that no vault made is not reported as done', async () => {
  await visit(alice, 'key/billing-disk', 'billing-v5');
  await click(alice, 'Promote');
  await see(alice, 'The new build will');
  await click(alice, 'Promote');
  await see(alice, '0 of 2 approvals');
  const record = await alice.evaluate(async (id) => (await import('/api.js')).api(`requests/${id}/retry`, {}), alice.url().slice(-64));
  assert.equal(record.state, 'waiting', record.note);
  await approve(alice, alice.url(), '1 of 2 approvals');
  await approve(bob, alice.url(), '3 of 4 vaults made the change');
});

await finish();
await server.stop();
