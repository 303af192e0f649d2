// The card of a key that its user owns: who can read the data, and the user's decisions about it.
import { api, now } from './api.js';
import { comparison } from './change.js';
import { badge, button, dialog, el, fill, icon, notice, problem, seconds } from './dom.js';
import { approve, usable } from './webauthn.js';

/** @typedef {(decision: {template: string, only?: string} | {state: string}, outcome: string) => Promise<void>} Decide */

/** @param {Terms} terms */
const whoElse = ({ readers, simulated, who_else: sentence }) => notice(readers.length || simulated ? 'warn' : 'good', sentence);

/** @param {Terms} terms */
const ways = ({ readers }) => readers.map((sentence) => el('p', '', sentence));

/** @param {string} app @param {Record<string, Profile>} offered @param {Record<string, Profile>} [current] */
function newBuilds(app, offered, current = {}) {
  const known = Object.values(current).map((profile) => JSON.stringify(profile));
  return Object.entries(offered).filter(([, profile]) => !known.includes(JSON.stringify(profile)))
    .map(([name, profile]) => comparison({ app, name, profile }, current));
}

/**
 * @param {Question} question @param {string} template @param {OwnedKey} key @param {Decide} decide
 * @param {(only?: string) => Promise<void>} decline
 */
function offerView({ terms: offer, only, declined }, template, { grant, description }, decide, decline) {
  const errors = el('div', '');
  const allow = () => decide({ template, only }, grant ? 'You allowed it.' : 'You are enrolled.');
  const question = el('div', 'stack proposal',
    el('h3', '', offer.decision),
    only !== 'vaults' && description && el('p', '', `Its provider says: \u201c${description}\u201d`), whoElse(offer), errors,
    el('div', 'actions', button([icon('passkeys'), 'Allow'], 'primary', allow, errors),
      !declined && button('Decline', '', () => decline(only), errors)),
    el('p', 'faint', 'A passkey does not show what it signs, so you trust whoever runs this page to describe it truthfully.',
      !grant && ' If you lose your passkey, no new build can use this key.', !grant && offer.sealed && ' The key has no backup.'),
    el('details', 'faint', el('summary', '', 'Technical details'),
      newBuilds(offer.app, offer.profiles, grant?.profiles),
      grant ? newBuilds('@vault', offer.vault_profiles, grant.vault_profiles)
        : [el('h3', '', 'The vaults that may hold the key'), newBuilds('', offer.vault_profiles)],
      offer.changes && el('p', '', offer.changes), ways(offer)));
  const vaults = grant && newBuilds('', offer.vault_profiles, grant.vault_profiles).length > 0;
  return declined ? [notice('info', 'You declined this request, and signed nothing.'),
    vaults && notice('warn', 'You have not accepted the new build of the vaults, so you lose your key when the present vaults are replaced.'),
    el('details', '', el('summary', '', 'Reconsider'), question)] : question;
}

/** @param {Decide} decide */
function confirmDeletion(decide) {
  const { body, close } = dialog('Delete your key?'), errors = el('div', '');
  fill(body, el('p', '', 'You can restore it for seven days. After that, your data can no longer be decrypted with it.'), errors,
    el('div', 'actions', button('Cancel', '', close),
      button('Delete', 'danger', () => decide({ state: 'deleted' }, 'Your key is deleted.').then(close), errors)));
}

/** @param {Grant} grant @param {Decide} decide */
function stateView({ state, sealed }, decide) {
  const errors = el('div', '');
  /** @param {string} label */
  const activate = (label) => button(label, '', () => decide({ state: 'active' }, 'Your key is active.'), errors);
  return [
    sealed && el('details', 'faint', el('summary', '', 'If the vaults\u2019 trust settings change'),
      el('p', '', 'The vaults then stop serving your key until you accept the new settings. Ask the service what changed. ',
        'Unfreezing or restoring your key also accepts them.'),
      state === 'active' && activate('Accept the present settings')),
    errors, el('div', 'actions',
      state === 'active' ? button('Freeze', '', () => decide({ state: 'frozen' }, 'Your key is frozen.'), errors)
        : activate(state === 'frozen' ? 'Unfreeze' : 'Restore'),
      state !== 'deleted' && button('Delete\u2026', '', () => confirmDeletion(decide)))];
}

/** @param {Grant} grant @param {OwnedKey} key */
function progress(grant, { created, copies, error }) {
  if (created ? error === 'DENIED' : grant.state !== 'active') return notice('warn', 'No vault has this key.');
  if (!created) {
    return seconds(grant.create_until) > now() ? notice('info', 'The service has not created your key yet.')
      : notice('warn', 'No vault has your key, and the time for creating it has passed. Tell the service\u2019s operator.');
  }
  if (!error) {
    return copies < grant.replicas && grant.state !== 'deleted'
      && notice('warn', `Your key has only ${copies} of its ${grant.replicas} copies, and is lost with the last one. `,
        'Tell the service\u2019s operator.');
  }
  /** @type {Record<string, string>} */
  const advice = {
    KEYS_SOME: 'Open this page again later, and it is sent to the others.',
    KEY_ACCEPT: 'Their trust settings have changed, which you must accept first.',
    GRANT_OUTDATED: 'They have a newer one, which this page does not show. Tell the service\u2019s operator.',
  };
  return notice('warn', 'Not every vault has confirmed your latest decision. ', advice[error] || `Tell the service\u2019s operator (${error}).`);
}

/** @param {HTMLElement} root @param {string} name @param {string} credential @param {OwnedKey} key @param {string} [outcome] */
function draw(root, name, credential, key, outcome) {
  const { grant, offer, created, error } = key;
  /** @type {Decide} */
  const decide = async (decision, done) => {
    /** @type {Grant} */
    const { challenge, owner } = await api(`own/grants/${name}/begin`, decision);
    const request = { challenge, passkeys: [owner] };
    if (usable(request).length === 0) throw new Error(`Your passkey was not made for ${location.origin}.`);
    draw(root, name, credential, await api(`own/grants/${name}/finish`, await approve(request)), done);
  };
  /** @param {string} [only] */
  const decline = async (only) =>
    draw(root, name, credential, await api(`own/grants/${name}/decline`, { template: offer?.template_sha256, only }));
  const mine = !grant || grant.owner.credential_id === credential;
  const asks = offer && mine && grant?.state !== 'deleted';
  fill(root, el('div', 'heading', el('h2', 'title', name),
    grant && created && !error && badge(grant.state === 'active' ? 'good' : 'warn', grant.state)),
    !mine && notice('warn', 'Your passkey does not own this key.'), outcome && !error && notice('good', outcome),
    grant && progress(grant, key),
    asks && (key.questions.length > 0 ? key.questions : [{ terms: offer, declined: key.declined }])
      .map((question) => offerView(question, offer.template_sha256, key, decide, decline)),
    grant && [el('p', 'faint', `Accepted builds: ${Object.keys(grant.profiles).join(', ')}.`, !offer && ' No new build is waiting.'),
      (!asks || key.declined) && [whoElse(grant),
        grant.readers.length > 0 && el('details', 'faint', el('summary', '', 'How they could'), ways(grant))]],
    mine && grant && (created || grant.state !== 'active') && stateView(grant, decide));
}

/** @param {HTMLElement} root @param {string} name @param {string} credential */
export async function drawOwnedKey(root, name, credential) {
  try {
    draw(root, name, credential, await api(`own/grants/${name}/deliver`, {}));
  } catch (error) {
    fill(root, el('h2', 'title', name), problem(error));
  }
}
