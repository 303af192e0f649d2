// Vaults, keys, and which vault holds which key.
import { api, now } from './api.js';
import { badge, button, el, empty, facts, fill, follow, heading, loading, notice, relative, seconds, table } from './dom.js';
import { attention, totals } from './status.js';
import { count, custody, failure, keyState, margin, rating, short } from './words.js';

const DAY = 86400;

/** @type {Record<string, {badge: [Tone, string], advice: string}>} */
const STATES = {
  serving: { badge: ['good', 'Serving'], advice: '' },
  draining: { badge: ['warn', 'No new keys'], advice: 'It serves its keys, and is configured to accept no more.' },
  unborn: { badge: ['bad', 'Not set up'], advice: 'It has no configuration yet. Add it with pleiad constellation add.' },
  locked: { badge: ['bad', 'Locked'],
    advice: 'It cannot write its log, so it allows only reads and restrictions. Free space on its disk, and restart it.' },
  rolled_back: { badge: ['bad', 'Rolled back'],
    advice: 'It runs from an older copy of its directory, or runs twice. Restore the newest copy, or stop the other.' },
};

/** @param {NonNullable<Vault['status']>} status */
const lacksQuorum = ({ state, witnesses }) => state === 'locked' && Boolean(witnesses);

/** @param {Vault} vault @returns {[Tone, string]} */
function vaultState({ status, trusted, error }) {
  if (!status) return ['bad', error === 'NET_CONNECT' ? 'Down' : error.startsWith('NET_') ? 'Not answering' : 'Not verified'];
  if (!trusted) return ['bad', 'Not trusted'];
  if (lacksQuorum(status)) return ['bad', 'No quorum'];
  return (STATES[status.state] || STATES.locked).badge;
}

/**
 * What a vault's state means, and what to do about it.
 * @param {Vault} vault
 */
function advice({ status, error, reason }) {
  if (error) return error.startsWith('NET_') || !reason ? failure(error) : `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
  if (!status) return '';
  return lacksQuorum(status) ? 'Too few of its witnesses answer, so it allows only reads and restrictions. It resumes when they return.'
    : (STATES[status.state] || STATES.locked).advice;
}

/** @param {Vault[]} vaults @param {boolean} unusable whether some key is */
function outage(vaults, unusable) {
  const down = vaults.filter(({ status }) => !status).map(({ endpoint }) => endpoint);
  const start = down.length > 0 ? `Start ${down.join(', ')}.` : 'Start their witnesses.';
  if (vaults.some(({ status }) => status && lacksQuorum(status))) {
    return notice('bad', el('strong', '', `The vaults have lost their quorum: ${vaults.length - down.length} of ${vaults.length} answer. `),
      start, ' The others then resume by themselves. Do not empty any vault\u2019s directory.');
  }
  return unusable && vaults.length > 0 && !vaults.some((vault) => vaultState(vault)[0] === 'good') &&
    notice('bad', el('strong', '', 'No vault is serving, so no key can be used. '), 'Each vault below says what to do.');
}

/** @param {number | string} time @param {number} warning seconds before the end */
function expiry(time, warning) {
  const left = seconds(time) - now();
  return el('span', left < 0 ? 'text-bad' : left < warning ? 'text-warn' : '', left < 0 ? 'expired ' : 'ends ', relative(time));
}

/** @param {Vault['status']} status */
function witnesses(status) {
  if (!status) return null;
  const { witnesses: have = 0, witnesses_needed: needed, witnesses_lying: faulty } = status;
  if (!needed) return 'None';
  return el('span', have < needed || faulty ? 'text-bad' : '', `needs ${needed} of ${have}`, faulty ? `, ${faulty} faulty` : '');
}

/** @param {Vault} vault @param {number} index @param {Snapshot['expiries']['entries']} entries */
function vaultCard(vault, index, entries) {
  const { evidence, status } = vault;
  const entry = entries && entries[vault.vault_id];
  return el('section', 'card vault',
    el('div', 'between', el('h3', '', `Vault ${index + 1}`), badge(...vaultState(vault))),
    el('p', 'faint', el('code', '', short(vault.vault_id)), ' \u00b7 ', vault.endpoint),
    advice(vault) && el('p', '', advice(vault)),
    facts([
      ['TEE', evidence && evidence.tee],
      ['Firmware', evidence && evidence.tcb && evidence.tcb !== 'NotRated' &&
        el('span', evidence.tcb === 'UpToDate' ? '' : 'text-warn', rating(evidence.tcb))],
      ['Witnesses', witnesses(status)],
      ['Collateral', evidence && evidence.collateral_next_update && expiry(evidence.collateral_next_update, 14 * DAY)],
      ['Registry', entry ? expiry(entry, DAY) : entries && el('span', 'text-warn', 'no entry')],
    ]));
}

/**
 * A mark for each vault: filled if it holds the key and is ready.
 * @param {KeyHealth} key @param {Vault[]} vaults
 */
function holders(key, vaults) {
  /** @param {Holder | undefined} holder @param {string} name @param {Child} label */
  const mark = (holder, name, label) => {
    const state = holder && (holder.ready ? 'ready' : holder.state === 'frozen' ? 'frozen' : 'lost');
    const text = `${name}: ${holder ? (holder.ready ? 'ready' : holder.error ? failure(holder.error) : holder.state) : 'does not hold it'}`;
    return el('span', { class: `holder ${state || 'absent'}`, role: 'img', title: text, 'aria-label': text }, holder && label);
  };
  const unlisted = key.vaults.filter((holder) => !vaults.some((vault) => vault.vault_id === holder.vault_id));
  return el('span', 'holders',
    vaults.map((vault, i) => mark(key.vaults.find((holder) => holder.vault_id === vault.vault_id), `Vault ${i + 1}`, i + 1)),
    unlisted.map((holder) => mark(holder, holder.endpoint, '?')));
}

/** @param {Snapshot} snapshot */
function constellation({ vaults, counts, summary, expiries, error }) {
  return [
    error && notice('bad', `The keys could not be listed: ${error}`),
    vaults.some((vault) => vault.status && vault.status.sim) && notice('plain', 'Simulated hardware: these vaults protect no real secret.'),
    outage(vaults, counts.unavailable > 0),
    expiries.vault_list > 0 && notice('plain', 'The vault list ', expiry(expiries.vault_list, 14 * DAY), '.'),
    expiries.collateral > 0 && expiries.collateral_warning < now() && notice('warn', 'This console\u2019s collateral ',
      expiry(expiries.collateral, 14 * DAY), '. Renew it with ', el('code', '', 'pleiad collateral fetch'), '.'),
    expiries.entries === false && notice('warn', 'The registry does not answer, so its entries were not checked.'),
    summary && [totals(summary), attention(summary)],
    el('div', 'vaults', vaults.map((vault, i) => vaultCard(vault, i, expiries.entries)))];
}

/** @param {KeyHealth} key */
const isHidden = ({ verdict, vaults }) => verdict === 'unknown' && vaults.some(({ error }) => error === 'DENIED');

/** @param {Snapshot} snapshot */
const hiddenKeys = ({ keys, summary }) => keys.some(isHidden) && notice('plain',
  'The vaults do not show some keys to this console, so their health is unknown. ', summary && summary.team
    ? ['Put the console into the team\u2019s group auditors, and have the quorum run ',
      el('code', '', 'pleiad key allow --all --to auditors --op describe,list,read_policy,audit')]
    : ['The owner lets it see them with ', el('code', '', 'pleiad console --add-auditor')], '.');

/** @param {KeyHealth} key */
const itemName = ({ name, named, label }) => (named ? el('a', { href: `#/key/${name}` }, label || name) : name);

/** @param {Snapshot} snapshot */
const keyTable = ({ keys, vaults }) => el('section', 'card flush', table(['Name', 'Custody', 'Held by vaults', 'Can still lose', 'Status'],
  keys.map((key) => [itemName(key), custody(key), holders(key, vaults), margin(key),
    [isHidden(key) ? badge('plain', 'Not listed') : badge(...keyState(key)), key.not_backed_up && [' ', badge('warn', 'No backup')]]]), 'keys'));

/** @param {View} view */
export async function overviewPage(view) {
  const search = el('input', { type: 'search', placeholder: 'Find a key', 'aria-label': 'Find a key' });
  const checked = el('span', ''), top = el('div', 'stack'), list = el('div', 'stack');
  let page = 0;
  /** @param {number} to */
  const turn = (to) => {
    page = to;
    return refresh();
  };
  /** @param {Snapshot} snapshot */
  const pager = ({ matches, page_size: size }) => matches > size && el('div', 'between',
    el('p', 'faint', `${page * size + 1}\u2013${Math.min(matches, (page + 1) * size)} of ${count(matches, 'key')}`),
    el('div', 'actions', page > 0 && button('Previous', '', () => turn(page - 1)),
      (page + 1) * size < matches && button('Next', '', () => turn(page + 1))));
  let shown = '';
  /** @param {Snapshot} snapshot */
  const draw = (snapshot) => {
    if (!snapshot.taken) return fill(top, loading('Asking the vaults\u2026'));
    fill(checked, 'Checked ', relative(snapshot.taken));
    // Drawing an unchanged table again would take the keyboard's focus away.
    const content = JSON.stringify({ ...snapshot, taken: search.value, refreshing: false });
    if (content === shown) return;
    shown = content;
    fill(top, constellation(snapshot));
    fill(list, snapshot.matches ? [hiddenKeys(snapshot), keyTable(snapshot), pager(snapshot)]
      : search.value ? empty('overview', 'No key matches', 'Try another part of its name.')
        : empty('overview', 'No keys yet', 'Make one with ', el('code', '', 'pleiad key create'), ' or ', el('code', '', 'pleiad key split'), '.'));
  };
  fill(view.root, heading('Overview', checked), top, el('div', 'between', el('h2', 'section', 'Keys, secrets and disks'), search), list);
  const refresh = await follow(view, () => api(`overview?page=${page}&search=${encodeURIComponent(search.value.trim())}`), draw,
    (snapshot) => (!snapshot.taken ? 100 : snapshot.refreshing ? 300 : 2000));
  search.addEventListener('input', () => turn(0));
}
