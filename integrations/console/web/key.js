// One key: its vaults, its builds and the people in its policy.
import { api } from './api.js';
import { mayChange, measurements, reviewChange } from './change.js';
import { back, badge, button, card, copyButton, el, facts, fill, follow, heading, loading, notice, problem, table } from './dom.js';
import { policyOf, stagedCards } from './upgrades.js';
import { custody, failure, isFrozen, keyLabel, keyState, margin, sentence, short } from './words.js';

/** @param {View} view @param {KeyHealth} key @param {Vault[]} vaults */
function health(view, key, vaults) {
  const action = isFrozen(key) ? 'unfreeze' : 'freeze', label = keyLabel(key.name);
  /** @param {string} what */
  const change = (what) => button(what === 'freeze' ? 'Freeze' : 'Unfreeze', what === 'freeze' ? 'danger' : '',
    () => reviewChange(view, key.name, { action: what }, `\u201c${label}\u201d`));
  /** @param {Holder} holder */
  const number = (holder) => vaults.findIndex((vault) => vault.vault_id === holder.vault_id) + 1;
  /** @param {Holder} holder */
  const name = (holder) => [number(holder) > 0 && `Vault ${number(holder)} `, el('code', 'faint', short(holder.vault_id))];
  const holders = [...key.vaults].sort((a, b) => number(a) - number(b));
  return [
    heading([label, ' ', badge(...keyState(key))],
      [custody(key), key.margin >= 0 && ` \u00b7 can still lose ${margin(key).toLowerCase()}`],
      [el('a', { class: 'button', href: `#/audit/${key.name}` }, 'History'),
        mayChange(view) && [isFrozen(key) && key.ready > 0 && change('freeze'), change(action)]]),
    key.threshold > 0 && el('p', 'faint', 'No vault has the whole key. ',
      key.type === 'aes256_gcm' ? `Any ${key.threshold} of its members can decrypt, and any ${key.needed} can encrypt.`
        : `Any ${key.needed} of its members can use it.`),
    key.vendors && el('details', '', el('summary', '', 'What a flaw in one vendor\u2019s hardware could expose'),
      el('p', 'faint', sentence(key.vendors))),
    key.whole && el('p', 'faint', 'This key is whole in each vault that holds it.'),
    key.warning && notice('warn', key.warning),
    key.repairable && notice('warn', el('code', '', `pleiad repair --key ${label}`), ' restores what is missing.'),
    key.at_risk && key.vaults.length === 1 && notice('warn', 'This key has one copy, and is lost with its vault. Add more with ',
      el('code', '', 'pleiad key replicate'), '.'),
    el('section', 'card flush', table(['Vault', 'Address', 'State'], holders.map((holder) => [name(holder), holder.endpoint,
      holder.ready ? badge('good', 'Ready') : holder.state === 'frozen' ? badge('info', 'Frozen')
        : holder.error.startsWith('NET_') ? badge('bad', 'Not answering')
          : [badge('bad', 'Not ready'), ' ', holder.detail || failure(holder.error)]])))];
}

/**
 * A profile with the TEE custom-app refers to the list of the application of that name.
 * @param {View} view @param {KeyDetail} key @param {string} name @param {Profile} profile
 */
function profileRow(view, key, name, profile) {
  if (profile.tee === 'custom-app') {
    return el('div', 'row', el('strong', 'grow', `The listed builds of ${name}`), el('a', { class: 'button', href: '#/upgrades' }, 'Show the list'));
  }
  return el('div', 'row', el('div', 'grow', el('strong', '', name), measurements(profile)),
    mayChange(view) && button('Retire', '', () => reviewChange(view, key.name, { action: 'retire', profile: name }, `\u201c${name}\u201d`)));
}

/** @param {{ pem: string, ssh?: string }} half */
function publicCard({ pem, ssh }) {
  return card('Public key', el('pre', '', pem), copyButton(pem),
    ssh && el('details', '', el('summary', '', 'For OpenSSH'), el('pre', '', ssh), copyButton(ssh)));
}

/** @param {View} view @param {KeyDetail} key */
function policyCards(view, key) {
  const policy = policyOf(key), profiles = Object.entries(policy.profiles || {});
  return [
    stagedCards(view, key),
    key.public_key && publicCard(key.public_key),
    profiles.length > 0 && card('Builds with access', profiles.map(([name, profile]) => profileRow(view, key, name, profile))),
    card('Named in the policy', facts(Object.entries(policy.principals).map(([group, members]) =>
      [group, Object.entries(members).map(([name, { kind }]) => `${name} (${kind})`).join(', ')])),
    el('details', '', el('summary', '', 'The whole policy'), el('pre', '', JSON.stringify(policy, null, 2))))];
}

/** @param {View} view @param {string} name */
export async function keyPage(view, name) {
  const top = el('div', 'stack', heading(keyLabel(name))), rest = el('div', 'stack', loading('Reading the policy\u2026'));
  let shown = '';
  fill(view.root, back('#/overview', 'Overview'), top, rest);
  await follow(view, () => api(`overview?name=${name}`), (/** @type {Snapshot} */ { keys, vaults }) => {
    if (keys && keys.length && JSON.stringify(keys) !== shown) fill(top, health(view, keys[0], vaults));
    shown = JSON.stringify(keys);
  }, (snapshot) => (snapshot.refreshing ? 300 : 2000));
  try {
    fill(rest, policyCards(view, { ...await api(`keys/${name}`), name, label: keyLabel(name) }));
  } catch (error) {
    fill(rest, problem(error));
  }
}
