// The list of requests.
import { api } from './api.js';
import { badge, el, empty, fill, follow, heading, notice, relative } from './dom.js';
import { preview } from './summary.js';
import { waitingRow } from './waiting.js';
import { beneficiary, count, progress, requestTitle, sentence, STATES } from './words.js';

const EARLIER_MAX = 30;

/** @param {InboxRecord | WaitingCard} record */
const isWaiting = (record) => record.state === 'waiting';

/**
 * Shows the number of waiting requests on the inbox's tab.
 * @param {Inbox} inbox
 */
export function showWaiting({ requests, team }) {
  const counter = document.querySelector('#tab-inbox .count');
  if (counter) fill(counter, [...requests, ...(team ? team.cards : [])].filter(isWaiting).length || '');
}

/** @param {InboxRecord} record */
function row(record) {
  const { summary } = record;
  const differs = isWaiting(record) && record.check && record.check.state === 'differs';
  return el('a', { class: 'row', href: `#/request/${record.id}` },
    el('div', 'grow', preview((isWaiting(record) && record.text) || '', requestTitle(record)),
      el('p', 'faint', `For ${beneficiary(record).replace(/^[A-Z]/, (first) => first.toLowerCase())}`,
        isWaiting(record) && record.from && ` \u00b7 from ${record.from} (claimed)`, ' \u00b7 ',
        isWaiting(record) ? ['expires ', relative(record.expires)] : relative(record.received)),
      summary.reason && el('p', 'faint clipped', 'Reason (claimed): ', summary.reason)),
    el('code', 'faint wide-only', summary.code),
    differs ? badge('bad', 'Does not match') : isWaiting(record) ? badge('info', progress(summary)) : badge(...STATES[record.state]));
}

/** @param {View} view */
export async function inboxPage(view) {
  // One check at a time, each once.
  const asked = new Set();
  let checks = Promise.resolve();
  /** @param {InboxRecord} record */
  const check = ({ id, own, summary, check: known }) => {
    if (own || known || summary.op === 'roster' || asked.has(id)) return;
    asked.add(id);
    checks = checks.then(() => (view.active() ? api(`requests/${id}/check`, {}).then(() => refresh()) : undefined)).catch(() => {});
  };
  const refresh = await follow(view, () => api('requests'), (/** @type {Inbox} */ inbox) => {
    const { requests, team = { cards: [] } } = inbox;
    const cards = [...team.cards].sort((a, b) => b.date - a.date);
    const newest = [...requests].sort((a, b) => b.received - a.received);
    const waiting = newest.filter(isWaiting), earlier = newest.filter((record) => !isWaiting(record));
    showWaiting(inbox);
    waiting.forEach(check);
    const open = [...cards.filter(isWaiting).map(waitingRow), ...waiting.map(row)];
    const closed = [...cards.filter((card) => !isWaiting(card)).map(waitingRow), ...earlier.slice(0, EARLIER_MAX).map(row)];
    fill(view.root,
      heading('Inbox', open.length ? `${count(open.length, 'request')} waiting for approval` : 'Requests for approval arrive here'),
      team.error && notice('warn', 'The team\u2019s waiting requests cannot be read. ', sentence(team.error)),
      open.length ? el('section', 'card rows', open)
        : empty('check', 'Nothing is waiting', inbox.team ? 'A command that needs the quorum leaves its request here.'
          : ['Send a request with ', el('code', '', `pleiad approval request --to ${location.origin}`)]),
      closed.length > 0 && [el('h2', 'section', 'Earlier'), el('section', 'card rows', closed)]);
  }, () => 2000);
}
