// A key's history across its vaults.
import { api } from './api.js';
import { unreadKeys } from './change.js';
import { badge, button, date, el, empty, field, fill, heading, loading, notice, problem, select, table } from './dom.js';
import { count, failure, short } from './words.js';

const PAGE = 50;
const READS = new Set(['describe', 'list', 'read_policy', 'audit']);

/** @typedef {LogEntry & {vault: string}} Row */

/** @type {[string, string, (entry: Row) => boolean][]} */
const KINDS = [
  ['activity', 'All but reads', (entry) => Boolean(entry.error) || !READS.has(entry.op || '')],
  ['denied', 'Denials', (entry) => Boolean(entry.error)],
  ['approved', 'With approvals', (entry) => Boolean(entry.approvers)],
  ['all', 'Everything', () => true],
];

/** @param {VaultLog[]} logs */
function verdicts(logs) {
  const good = logs.filter((log) => !log.error), omitted = logs.reduce((sum, log) => sum + log.omitted, 0);
  const pending = good.flatMap((log) => log.entries).filter((entry) => !entry.proved).length;
  return [
    logs.filter((log) => log.error).map((log) => (log.error.startsWith('NET_')
      ? notice('warn', `Vault ${short(log.vault_id)} (${log.endpoint}) is down, so its entries are missing.`)
      : notice('bad', `The log of vault ${short(log.vault_id)} was refused or did not verify. `, failure(log.error)))),
    good.length > 0 && notice('good', logs.length === 1 ? 'The vault\u2019s log verified.'
      : `The logs of ${good.length} of ${count(logs.length, 'vault')} verified.`,
      pending > 0 && ` Entries too new to have a receipt: ${pending}.`, omitted > 0 && ` Older entries not shown: ${omitted}.`)];
}

/** @param {string} text */
const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} list */
const spaced = (list) => list.replace(/,\s*/g, ', ');

/** @param {string} build its name, "@", and the start of its digest */
const buildOf = (build) => el('p', 'faint', `build ${build.split('@')[0]} `, el('code', 'nowrap', build.split('@')[1]));

/** @param {Row} entry */
const cells = (entry) => [
  [el('span', entry.error ? 'text-bad' : '', sentence(entry.text)),
    entry.reason && el('p', 'faint', sentence(entry.reason)), entry.rule && el('p', 'faint', `Rule: ${entry.rule}`)],
  [spaced(entry.member || entry.principals || '\u2013'), entry.build && buildOf(entry.build),
    entry.approvers && el('p', 'faint', `approved by ${spaced(entry.approvers)}`)],
  el('span', 'nowrap', entry.when ? date(entry.when) : '\u2013'),
  el('code', 'faint nowrap', `${short(entry.vault)} #${entry.index}`),
  entry.proved ? badge('good', 'Verified') : badge('plain', 'Pending')];

/** @param {HTMLElement} root @param {VaultLog[]} logs */
function drawHistory(root, logs) {
  /** @type {Row[]} */
  const rows = logs.flatMap((log) => log.entries.map((entry) => ({ ...entry, vault: log.vault_id })).reverse());
  rows.sort((a, b) => (b.when || '').localeCompare(a.when || ''));
  const kind = select(KINDS.map(([value, label]) => [value, label]));
  const vault = select([['', 'All vaults'], ...logs.map((log) => /** @type {[string, string]} */ ([log.vault_id, short(log.vault_id)]))]);
  const search = el('input', { type: 'search', placeholder: 'Person, build, operation, reason or rule' }), list = el('div', 'stack');
  /** @param {number} limit */
  const draw = (limit) => {
    const words = search.value.trim().toLowerCase();
    const matches = rows.filter(KINDS[kind.selectedIndex][2]).filter((entry) => entry.vault.startsWith(vault.value)
      && [entry.text, entry.reason, entry.op, entry.error, entry.member, entry.principals, entry.build, entry.approvers, entry.rule]
        .join(' ').toLowerCase().includes(words));
    fill(list, matches.length
      ? el('section', 'card flush', table(['Event', 'By', 'When', 'Vault', 'Proof'], matches.slice(0, limit).map(cells), 'log'))
      : empty('audit', 'No entry matches', 'Change the filters to see more.'),
    matches.length > limit && el('div', 'actions', button('Show older entries', '', () => draw(limit + PAGE))));
  };
  const filters = el('div', 'fields', field('Show', kind), field('Vault', vault), field('Search', search));
  filters.addEventListener('input', () => draw(PAGE));
  fill(root, verdicts(logs), filters, list);
  draw(PAGE);
}

/** @param {View} view @param {string} name */
export async function auditPage(view, name) {
  /** @type {KeyList} */
  const { keys, labels, error: unread } = await api('keys');
  const key = select([['', 'Choose a key'], ...keys.map((each) => /** @type {[string, string]} */ ([each, labels[each]]))]);
  const body = el('div', 'stack');
  const load = async () => {
    const target = el('div', 'stack', key.value ? loading('Reading and verifying the logs\u2026')
      : empty('audit', keys.length ? 'Choose a key' : 'No keys yet', 'Each vault logs every use, change and denial of a key.'));
    fill(body, target);
    if (!key.value) return;
    history.replaceState(null, '', `#/audit/${key.value}`);
    try {
      drawHistory(target, /** @type {{vaults: VaultLog[]}} */ (await api(`keys/${key.value}/history`)).vaults);
    } catch (error) {
      fill(target, problem(error));
    }
  };
  key.value = keys.includes(name) ? name : '';
  key.setAttribute('aria-label', 'Key');
  key.addEventListener('change', load);
  fill(view.root, heading('Audit', 'A key\u2019s history, from the logs of its vaults', keys.length > 0 && key),
    unreadKeys(unread), body);
  await load();
}
