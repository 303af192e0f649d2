// The applications' lists, and the builds that are staged for single keys. Each key has to be asked
// for those, so the page works through them in batches.
import { api } from './api.js';
import { applicationCards } from './builds.js';
import { comparison, keyLink, mayChange, provenance, reviewChange, unreadKeys } from './change.js';
import { button, el, empty, fill, heading, loading, problem, relative } from './dom.js';
import { hex } from './webauthn.js';
import { count } from './words.js';

const BATCH = 50;
// A browser opens six connections, and a freeze must find one of them free.
const READERS = 3;

/** @param {KeyDetail} key */
export function policyOf(key) {
  const vault = key.vaults.find((each) => each.policy);
  return vault && vault.policy ? vault.policy : { principals: {} };
}

/**
 * The profiles that a proposal would join.
 * @param {Policy} policy @param {Proposal} proposal
 */
export function currentProfiles(policy, { app }) {
  if (!app || app === '@vault') return policy.vault_profiles || {};
  const names = ((policy.principals.apps || {})[app] || {}).profiles || [];
  return Object.fromEntries(Object.entries(policy.profiles || {}).filter(([name]) => names.includes(name)));
}

/**
 * A vault that has caught up with several promotions at once still lists their proposals.
 * @param {Policy} policy @param {Proposal} proposal
 */
const isPromoted = (policy, proposal) => JSON.stringify(currentProfiles(policy, proposal)[proposal.name]) === JSON.stringify(proposal.profile);

/**
 * One card for each proposal that any vault of the key has.
 * @param {View} view @param {KeyDetail} key
 */
export function stagedCards(view, key) {
  const all = key.vaults.flatMap(({ policy, staged = [] }) => staged.filter(({ document }) => !policy || !isPromoted(policy, document)));
  return [...new Map(all.map((staged) => [staged.id, staged])).values()].map(({ id, by, expires, document }) => {
    /** @param {string} action */
    const review = (action) => () => reviewChange(view, key.name, { action, profile: hex(id) }, `\u201c${document.name}\u201d`);
    const holders = all.filter((staged) => staged.id === id).length;
    const title = el('div', '',
      el('h2', 'title', document.name, el('span', 'faint', ' for '), keyLink(key.name, key.label)),
      el('p', 'faint', `Staged${by ? ` by ${by}` : ''} at ${holders} of ${count(key.vaults.length, 'vault')}`,
        ' \u00b7 expires ', relative(expires)));
    return el('section', 'card stack',
      el('div', 'heading', title,
        mayChange(view) && el('div', 'actions', button('Drop', '', review('drop')), button('Promote', 'primary', review('promote')))),
      comparison(document, currentProfiles(policyOf(key), document)), provenance(document));
  });
}

/** @param {View} view */
export async function upgradesPage(view) {
  const lists = el('div', 'stack'), found = el('div', 'stack'), status = el('div', 'stack', loading('Asking the vaults\u2026'));
  fill(view.root, heading('Upgrades', 'The builds that may use keys, disks and secrets, and those that ask to'), lists, found, status);
  fill(lists, await applicationCards(view).catch(problem));
  /** @type {KeyList} */
  const { keys, labels, error: incomplete } = await api('keys');
  /** @type {string[]} */
  const unread = [];
  let next = 0;
  const scan = async () => {
    const end = Math.min(next + BATCH, keys.length);
    const read = async () => {
      while (next < end && view.active()) {
        const name = keys[next++], place = found.appendChild(el('div', ''));
        fill(status, loading(`Checking key ${next} of ${keys.length}\u2026`));
        try {
          place.replaceWith(...stagedCards(view, { ...await api(`keys/${name}`), name, label: labels[name] }));
        } catch (error) {
          place.remove();
          unread.push(name);
        }
      }
    };
    await Promise.all(Array.from({ length: READERS }, read));
    fill(status, unreadKeys(incomplete),
      !found.firstChild && !lists.firstChild && empty('upgrades',
        unread.length || next < keys.length ? 'No build was found so far' : 'No build is waiting',
        'A build that is proposed with ', el('code', '', 'pleiad profile stage'),
        ' appears here. To retire an old one, open its key in the overview.'),
      keys.length > 0 && el('p', 'faint', `Checked ${next} of ${count(keys.length, 'key')}`,
        lists.firstChild && ' for builds outside these lists', '. ',
        unread.length > 0 && ['Could not read: ', unread.map((name) => [keyLink(name, labels[name]), ' '])]),
      next < keys.length && el('div', 'actions', button('Check more keys', '', scan)));
  };
  await scan();
}
