// Showing a change of a key, and the dialog in which an administrator reviews and makes one.
import { api } from './api.js';
import { badge, button, card, dialog, el, facts, fill, loading, notice, problem, table } from './dom.js';
import { count, isTracked, sentence } from './words.js';

/** @param {unknown} value @returns {string} */
function show(value) {
  if (value === null || value === undefined) return '';
  if (Array.isArray(value)) return value.map(show).join(', ');
  if (typeof value !== 'object') return String(value);
  return JSON.stringify(value, null, 2);
}

/**
 * A profile's measurements, then its other conditions.
 * @param {Profile} profile
 */
function conditions({ measurements, ...others }) {
  return new Map([...Object.entries(measurements || {}), ...Object.entries(others)].map(([name, value]) => [name, show(value)]));
}

/** @param {Profile} profile */
export const measurements = (profile) => Object.entries(profile.measurements || {}).map(([register, values]) =>
  el('p', 'faint', `${register} `, el('code', '', show(values))));

/**
 * The builds that have access now, beside a proposed one.
 * @param {Proposal} proposal @param {Record<string, Profile>} current
 */
export function comparison(proposal, current) {
  const old = Object.values(current).map(conditions), proposed = conditions(proposal.profile);
  const names = new Set([...proposed.keys(), ...old.flatMap((each) => [...each.keys()])]);
  const same = [...names].filter((name) => old.length > 0 && old.every((each) => each.get(name) === proposed.get(name)));
  const rows = [...names].filter((name) => !same.includes(name)).map((name) => [
    el('span', 'faint', name), ...old.map((each) => el('code', '', each.get(name) || 'not set')),
    el('mark', '', el('code', '', proposed.get(name) || 'not set'))]);
  return [
    proposal.app === '@vault' && notice('warn', el('strong', '', 'This is a build of the vault. '),
      'Once it is promoted, the key can be moved to that build, which can read it.'),
    rows.length > 0 && table(['', ...Object.keys(current).map((name) => `Now: ${name}`), `New: ${proposal.name}`], rows, 'compare'),
    same.length > 0 && el('details', 'faint', el('summary', '', `Unchanged: ${same.join(', ')}`),
      same.map((name) => el('p', '', `${name} `, el('code', '', proposed.get(name)))))];
}

/** @param {Pick<Proposal, 'claims' | 'note'>} proposal */
export function provenance({ claims = [], note }) {
  if (!claims.length && !note) return el('p', 'faint', 'The proposal gives no provenance.');
  /** @type {[string, Child][]} */
  const rows = claims.map((claim) => [claim.split('=')[0], claim.slice(claim.indexOf('=') + 1)]);
  return el('div', 'inset', el('h3', '', 'Provenance ', el('span', 'faint', '(claimed by the proposer, not verified)')),
    facts([...rows, ['note', note]]));
}

/** @param {Difference} difference */
const differenceView = ({ pointer, was, is, takes_away: narrows }) =>
  el('div', 'difference', el('p', '', el('code', '', pointer), ' ', narrows ? badge('good', 'Removes access') : badge('warn', 'Widens access')),
    was !== null && el('pre', 'was', el('span', 'sign', 'Was'), show(was)),
    is !== null && el('pre', 'is', el('span', 'sign', 'New'), show(is)));

/** @param {Plan} plan */
export function planView({ op, document, current, changes = [] }) {
  const differences = changes.map((change) => [
    changes.length > 1 && el('h3', '', `At ${count(change.vaults.length, 'vault')}`), change.differences.map(differenceView)]);
  if (document && document.profile && op === 'promote') {
    return card(`New build of ${document.app === '@vault' ? 'the vaults' : document.app}`, comparison(document, current || {}), provenance(document),
      el('details', '', el('summary', '', 'Changes to the policy'), differences));
  }
  if (changes.length) return card('Changes to the policy', differences);
  return document && !document.summary && card('Parameters', el('pre', '', show(document)));
}

/** @type {Record<string, {verb: string, style: string, effect: string}>} */
const ACTIONS = {
  promote: { verb: 'Promote', style: 'primary', effect: 'The new build will be able to use this key as the present ones do.' },
  drop: { verb: 'Drop', style: 'danger', effect: 'The proposal is removed. The build can be staged again.' },
  retire: { verb: 'Retire', style: 'danger', effect: 'This build loses its access to the key at once.' },
  freeze: { verb: 'Freeze', style: 'danger', effect: 'Nobody can use the key until it is unfrozen, which may need approvals.' },
  unfreeze: { verb: 'Unfreeze', style: 'primary', effect: 'The key can be used again as its policy allows.' },
  add_passkey: { verb: 'Add', style: 'primary', effect: 'The passkey gets every right that the policy gives to its group.' },
};

/** @param {View} view @param {string} key @param {Change} change @param {string} subject what follows the verb in the title */
export async function reviewChange(view, key, change, subject) {
  const { verb, style, effect } = ACTIONS[change.action];
  const { element, body, close } = dialog(`${verb} ${subject}?`);
  const path = `keys/${encodeURIComponent(key)}`, errors = el('div', '');
  /** @param {string} digest */
  const make = async (digest) => {
    /** @type {{id?: string, note?: string}} */
    const answer = await api(`${path}/change`, { ...change, digest });
    if (answer.id) {
      location.hash = `#/request/${answer.id}`;
      return;
    }
    const done = button('Close', 'primary', close);
    element.addEventListener('close', view.reload);
    fill(body, answer.note ? notice('warn', answer.note) : notice('good', 'All vaults have made the change.'),
      el('div', 'actions', done));
    done.focus();
  };
  fill(body, loading('Asking the vaults\u2026'));
  try {
    /** @type {Plan & {digest: string}} */
    const plan = await api(`${path}/review`, change);
    fill(body, el('p', '', effect), planView(plan),
      el('p', 'faint', view.session && view.session.owner ? 'If the key\u2019s policy asks for approvals, this goes to the inbox first.'
        : `This console is not ${view.session && view.session.team ? 'an administrator' : 'the owner'}. ` +
          'It can do this only if the key\u2019s policy lets it.'), errors,
      el('div', 'actions', button('Cancel', '', close), button(verb, style, () => make(plan.digest), errors)));
  } catch (error) {
    fill(body, problem(error), el('div', 'actions', button('Close', '', close)));
  }
}

/** @param {string} name @param {string} label */
export const keyLink = (name, label) => (isTracked(name) ? label : el('a', { href: `#/key/${name}` }, label));

/** @param {string | undefined} error of a KeyList */
export const unreadKeys = (error) => error && notice('warn', 'Keys, disks and secrets may be missing here. ', sentence(error));

/** @param {View} view */
export const mayChange = (view) => view.session !== null && view.session.role === 'administrator';
