// The history of all keys and of the team, with one row for each event.
import { api, now } from './api.js';
import { unreadKeys } from './change.js';
import { badge, button, date, el, empty, field, fill, heading, loading, notice, problem, select, table } from './dom.js';
import { count, failure, sentence, short } from './words.js';

const PAGE = 50;
const DAY = 24 * 3600;

/** @type {[string, string, (event: AuditEvent) => boolean][]} */
const KINDS = [
  ['activity', 'Activity', (event) => !event.only_reads || event.doubtful],
  ['doubtful', 'Disputed or not proved', (event) => event.doubtful || !event.proved],
  ['denied', 'Refusals', (event) => event.refused],
  ['approved', 'With approvals', (event) => event.approved],
  ['team', 'Changes of the team', (event) => event.of_team],
  ['all', 'Also reads of metadata', () => true],
];

/** @type {[number, string][]} */
const PERIODS = [[3600, 'The last hour'], [DAY, 'The last day'], [7 * DAY, 'The last week'], [31 * DAY, 'The last month'], [Infinity, 'All time']];

/** @param {AuditProblem} problem */
function problemLine({ key, vault_id: vault, problem: code, text, failed }) {
  if (vault && code.startsWith('NET_')) {
    return notice('warn', `Vault ${short(vault)} is down, so its entries are missing.`);
  }
  const subject = [key, vault && `vault ${short(vault)}`].filter(Boolean).join(' at ');
  const cause = code === 'DENIED' ? `the log cannot be read. ${failure(code)}` : text;
  return notice(failed && code !== 'DENIED' ? 'bad' : 'warn', subject ? [el('strong', '', subject), `: ${cause}`] : sentence(cause));
}

/** @param {AuditLog} log */
function verdicts({ events, problems, omitted }) {
  const lines = problems.map(problemLine), doubtful = events.filter((event) => event.doubtful).length;
  return [
    doubtful > 0 && notice('bad', `${count(doubtful, 'event')} ${doubtful === 1 ? 'needs' : 'need'} your attention.`),
    lines.length <= 3 ? lines
      : el('details', '', el('summary', 'text-warn', `This history may lack entries, for ${lines.length} reasons`), el('div', 'stack', lines)),
    omitted > 0 && notice('plain', `Older events not shown: ${omitted}. Choose a key to see more of its history.`)];
}

/** @param {AuditEvent} event */
const cells = ({ time, who, what, vaults, proved, doubtful, refused }) => [
  [el('span', refused ? 'text-bad' : '', el('strong', '', who), ` ${what}`),
    doubtful && [' ', badge('bad', 'Disputed')], !proved && [' ', badge('warn', 'Not proved yet')]],
  el('span', 'nowrap faint', time ? date(time) : '\u2013'),
  el('span', doubtful ? 'text-bad' : 'faint', vaults)];

/** @param {View} view @param {string} name */
export async function auditPage(view, name) {
  /** @type {KeyList} */
  const { keys, labels, error: unread } = await api('keys');
  const key = select([['', 'All keys'], ...keys.map((each) => /** @type {[string, string]} */ ([each, labels[each]]))]);
  const period = select(PERIODS.map(([length, label]) => [String(length), label]));
  const kind = select(KINDS.map(([value, label]) => [value, label]));
  const search = el('input', { type: 'search', placeholder: 'Who or what' }), body = el('div', 'stack');
  /** @type {AuditLog | null} */
  let log = null;
  let latest = 0;
  /** @param {number} limit */
  const draw = (limit) => {
    if (!log) return;
    const words = search.value.trim().toLowerCase();
    const matches = log.events.filter(KINDS[kind.selectedIndex][2]).filter(({ who, what }) => `${who} ${what}`.toLowerCase().includes(words));
    fill(body, verdicts(log), matches.length
      ? el('section', 'card flush', table(['Event', 'When', 'Vaults'], matches.slice(0, limit).map(cells), 'log'))
      : empty('audit', keys.length ? 'No event matches' : 'No keys yet',
        keys.length ? 'Change the filters to see more.' : 'Each vault logs every use, change and refusal of a key.'),
    matches.length > limit && el('div', 'actions', button('Show older events', '', () => draw(limit + PAGE))));
  };
  const load = async () => {
    const mine = ++latest, since = Math.max(Math.floor(now() - Number(period.value)), 0);
    log = null;
    fill(body, loading('Reading and verifying the logs\u2026'));
    history.replaceState(null, '', `#/audit/${key.value}`);
    try {
      /** @type {AuditLog} */
      const answer = await api(`audit?since=${since}&key=${encodeURIComponent(labels[key.value] || '')}`);
      if (mine !== latest) return;
      log = answer;
      draw(PAGE);
    } catch (error) {
      if (mine === latest) fill(body, problem(error));
    }
  };
  key.value = keys.includes(name) ? name : '';
  period.value = String(7 * DAY);
  for (const control of [key, period]) control.addEventListener('change', load);
  for (const control of [kind, search]) control.addEventListener('input', () => draw(PAGE));
  fill(view.root, heading('Audit', 'Who did what, from the verified logs of all vaults'), unreadKeys(unread),
    el('div', 'fields', field('Key', key), field('Period', period), field('Show', kind), field('Search', search)), body);
  await load();
}
