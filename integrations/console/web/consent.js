// A data owner's only page: their keys, and the builds that ask for access to them.
import { api } from './api.js';
import { comparison, provenance } from './change.js';
import { badge, button, el, empty, fill, heading, icon, loading, notice, problem, relative } from './dom.js';
import { drawOwnedKey } from './grants.js';
import { currentProfiles, policyOf } from './upgrades.js';
import { approve, hex, register, usable } from './webauthn.js';
import { count } from './words.js';

/**
 * Whether every promotion needs this passkey. Vaults make all other changes that could widen a
 * policy follow the same rule.
 * @param {Policy} policy @param {string} credential
 */
function decides({ principals, profiles = {}, mutability = {}, lifecycle = {} }, credential) {
  const { of, at_least: needed } = (mutability.profiles && mutability.profiles.approvals) || { of: [''], at_least: 0 };
  const others = Object.entries(principals).flatMap(([group, members]) => Object.entries(members).filter(([name, who]) =>
    who.credential_id !== credential && ['*', `${group}/*`, `${group}/${name}`].some((each) => of.includes(each))));
  // A login with a role can be any number of people, and a signer can sign any number of builds.
  const open = others.some(([, who]) => who.roles) || Object.values(profiles).some((each) => each.measurements && each.measurements.signer);
  return others.length < needed && !open && !lifecycle.auto_migrate_to_next_attestation_profile;
}

/** @param {string} key @param {Staged} staged @param {string} answer */
async function decide(key, { id, document }, answer) {
  /** @type {Summary} */
  const summary = await api(`own/keys/${key}/begin`, { id: hex(id), answer });
  if (usable(summary).length === 0) throw new Error(`The key\u2019s policy names no passkey for ${location.origin}.`);
  /** @type {{done: number, vaults: number}} */
  const { done, vaults } = await api(`own/keys/${key}/finish`, await approve(summary));
  if (done < vaults) {
    return notice('warn', `${done} of ${count(vaults, 'vault')} took your decision on \u201c${document.name}\u201d. `,
      'Open this page again later, and repeat it for the others.');
  }
  return answer === 'consent' ? notice('good', `You consented. \u201c${document.name}\u201d can now use this key.`)
    : notice('info', `You declined. \u201c${document.name}\u201d has no access to this key.`);
}

/** @param {string} key @param {Policy} policy @param {Staged} staged @param {(outcome: Child) => unknown} decided */
function proposal(key, policy, staged, decided) {
  const { by, expires, document } = staged, errors = el('div', '');
  /** @param {string} answer */
  const choose = (answer) => async () => decided(await decide(key, staged, answer));
  return el('div', 'stack proposal',
    el('div', '', el('h3', '', `\u201c${document.name}\u201d asks for access`),
      el('p', 'faint', `A new build of ${document.app === '@vault' ? 'the vaults' : document.app}`, by && `, staged by ${by}`,
        ' \u00b7 expires ', relative(expires))),
    document.note && el('p', '', `Its provider says: \u201c${document.note}\u201d`),
    document.app === '@vault' && notice('warn', 'Your key could then be moved to that build, which can read it. ',
      'If you decline, it stays only in the present vaults, and may be lost when those are replaced.'), errors,
    el('div', 'actions', button([icon('passkeys'), 'Consent'], 'primary', choose('consent'), errors),
      button('Decline', '', choose('decline'), errors)),
    el('details', 'faint', el('summary', '', 'Technical details'),
      comparison(document, currentProfiles(policy, document)), provenance(document)));
}

/** @param {HTMLElement} root @param {string} name @param {string} credential @param {Child} [outcome] */
async function drawKey(root, name, credential, outcome) {
  try {
    /** @type {KeyDetail} */
    const key = await api(`own/keys/${name}`);
    const policy = policyOf(key), silent = key.vaults.filter((vault) => vault.error).length;
    const staged = new Map(key.vaults.flatMap((vault) => vault.staged || []).map((each) => [each.id, each]));
    const mine = key.vaults.every((vault) => !vault.policy || decides(vault.policy, credential));
    fill(root, el('div', 'heading', el('h2', 'title', name), mine && badge('good', 'New builds need your passkey')),
      !mine && notice('warn', 'This key\u2019s policy lets others admit a new build without your passkey.'),
      silent > 0 && notice('warn', `${silent} of ${count(key.vaults.length, 'vault')} could not be read.`), outcome,
      el('p', 'faint', 'Builds with access: ', Object.keys(policy.profiles || {}).join(', ') || 'none', '.',
        staged.size === 0 && ' No new build is waiting.'),
      [...staged.values()].map((each) => proposal(name, policy, each, (next) => drawKey(root, name, credential, next))));
  } catch (error) {
    fill(root, el('h2', 'title', name), outcome, problem(error));
  }
}

/** @param {View} view @param {string} name */
function registration(view, name) {
  const errors = el('div', '');
  const welcome = empty('passkeys', 'Create your passkey',
    'With it you decide which builds of the application may read your data. A password manager may copy it to your other devices.');
  welcome.append(button('Create passkey', 'primary', async () => {
    await api('own/passkey', await register(name));
    view.reload();
  }, errors));
  return [welcome, errors];
}

/** @param {View} view @param {string} name */
export async function consentPage(view, name) {
  /** @type {{keys: string[], grants: string[], templates: string[], passkey: {credential_id: string} | null}} */
  const { keys: created, grants, templates, passkey } = await api('own');
  const owned = [...grants, ...templates.filter((key) => passkey && !created.includes(key))];
  const keys = [...new Set([...created, ...owned])];
  const cards = keys.sort().map((key) => el('section', 'card stack', el('h2', 'title', key), loading('Asking the vaults\u2026')));
  fill(view.root, heading('Your keys', 'Decide which builds of the application may use them'),
    !passkey && registration(view, name), cards,
    passkey && keys.length === 0 && empty('check', 'Your passkey is registered', 'Your keys appear here once the service has created them.'));
  await Promise.all(keys.map((key, i) => (owned.includes(key) ? drawOwnedKey : drawKey)(cards[i], key, passkey ? passkey.credential_id : '')));
}
