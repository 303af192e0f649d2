// A request that waits in the team's records: its row in the inbox, and its page.
import { api } from './api.js';
import { promotionCards } from './builds.js';
import { planView } from './change.js';
import { back, badge, button, card, date, dialog, el, facts, fill, follow, heading, icon, notice, problem, relative } from './dom.js';
import { signers } from './request.js';
import { intention, preview, summaryCard } from './summary.js';
import { approve, usable } from './webauthn.js';
import { count, operation, sentence, STATES } from './words.js';

const TAPS_FEW = 5;

/** @param {WaitingCard} request */
function title({ code, op, keys, text }) {
  if (!code) return 'An unverified request';
  if (text) return intention(text);
  return keys ? `${operation(op)} ${count(keys, 'key')}` : operation(op);
}

/** @param {WaitingCard} request */
const stateBadge = ({ state, missing }) =>
  (state === 'waiting' && missing ? badge('info', `Needs ${count(missing, 'approval')}`) : badge(...STATES[state]));

/** @param {WaitingCard} request */
export const waitingRow = (request) => el('a', { class: 'row', href: `#/waiting/${request.id}` },
  el('div', 'grow', request.text ? preview(request.text) : el('strong', '', title(request)),
    request.state === 'refused' && el('p', 'text-bad', sentence(request.note)),
    request.code && el('p', 'faint', request.parts.length > 0 && `Combines ${request.parts.length} requests \u00b7 `,
      `Made by ${request.requester} \u00b7 `, relative(request.date))),
  el('code', 'faint wide-only nowrap', request.code), stateBadge(request));

/** @param {string} id @param {WaitingItem[]} items */
function details(id, items) {
  const body = el('div', 'stack');
  const element = el('details', '', el('summary', '', 'The exact statements and the present policies'), body);
  element.addEventListener('toggle', () => api(`waiting/${id}/details`).then(
    (/** @type {{details: {display: string, policy?: object}[]}} */ answer) => fill(body, answer.details.map(({ display, policy }, i) => [
      el('p', 'statement', display),
      policy && el('details', '', el('summary', '', `The policy of \u201c${items[i].name}\u201d`),
        el('pre', 'inset', JSON.stringify(policy, null, 2)))])),
    (error) => fill(body, problem(error))), { once: true });
  return element;
}

/**
 * A person signs the items in their order, so the next is the first of those that lack the most.
 * @param {WaitingCard} request @param {HTMLElement} errors @param {() => unknown} refresh
 */
function signing({ id, code, missing, items = [] }, errors, refresh) {
  const terminal = el('code', '', `pleiad approve ${code}`);
  const at = items.findIndex((item) => item.missing === missing), item = items[at];
  if (!missing || !item) return el('p', 'faint', 'It has its signatures. The requester\u2019s command or ', terminal, ' completes it.');
  const sign = async () => {
    await api(`waiting/${id}/approve`, { item: at, ...await approve(item) });
    await refresh();
  };
  return [
    signers(item),
    items.length > 1 && el('div', '',
      el('h2', '', `Tap ${at + 1} of ${items.length}: ${item.op === 'roster' ? 'the team' : `\u201c${item.name}\u201d`}`),
      el('p', 'faint', 'A passkey signs for one key at a time. Nothing changes before the last tap.',
        items.length > TAPS_FEW && [' ', terminal, ' approves the whole list at once.'])),
    usable(item).length === 0 ? notice('warn', `The team has no passkey for ${location.origin}. Run `, terminal, '.')
      : button([icon('passkeys'), 'Approve with passkey'], 'primary large', sign, errors)];
}

/** @param {WaitingCard} request @param {() => unknown} refresh */
function decline({ id, parts }, refresh) {
  const { body, close } = dialog('Decline this request?'), errors = el('div', '');
  const send = async () => {
    await api(`waiting/${id}/decline`, {});
    close();
    await refresh();
  };
  fill(body, el('p', '', 'Nothing changes, and the requester can ask again. ' +
    'If it would widen, unfreeze or restore a key, its signatures become void. Any other signature stays valid.'),
    parts.length > 0 && el('p', '', `It combines ${parts.length} requests. To keep some of them, open and decline the other parts instead.`), errors,
    el('div', 'actions', button('Cancel', '', close), button('Decline', 'danger', send, errors)));
}

/**
 * The new builds beside the present ones.
 * @param {WaitingCard} request @returns {Promise<Child>}
 */
async function newBuilds({ id, op, items = [] }) {
  if (op === 'roster') return promotionCards(id);
  return op === 'promote' && items.length === 1 && planView(/** @type {InboxRecord} */ (await api(`requests/${id}`)).summary);
}

/** @param {WaitingCard} request */
function outcome({ state, note }) {
  if (state === 'done') return notice('good', 'Approved, and the vaults have carried it out. ', sentence(note));
  if (state === 'refused') return notice('bad', 'This request is refused. ', sentence(note));
  if (state === 'declined') return notice(note ? 'warn' : 'plain', 'This request was declined. ', sentence(note));
  if (state === 'withdrawn') return notice('plain', 'This request was withdrawn. ', sentence(note));
  if (state === 'closed') return notice('plain', 'This request no longer waits. Somebody has completed, declined or renewed it elsewhere.');
  return note && notice('warn', 'The console cannot go on with this request. ', sentence(note));
}

/** @param {View} view @param {string} id */
export async function waitingPage(view, id) {
  const errors = el('div', ''), builds = el('div', 'stack');
  /** @type {HTMLElement | undefined} */
  let exact; // it stays open while the page is drawn again
  /** @param {WaitingCard} request */
  const draw = (request) => {
    if (!exact && request.items && request.items.length) {
      exact = details(id, request.items);
      newBuilds(request).then((cards) => fill(builds, cards), () => {}); // the summary has the same measurements
    }
    fill(view.root, back('#/inbox', 'Inbox'), heading([title(request), ' ', stateBadge(request)]), outcome(request),
      request.code && el('div', 'columns',
        el('div', 'stack', summaryCard(request.text, ['title']), builds,
          request.parts.length > 0 && card('Parts', el('p', '', 'To leave a change out, open and decline it: ',
            request.parts.map((part, i) => [i > 0 && ', ', el('a', { href: `#/waiting/${part}` }, `part ${i + 1}`)]), '.')),
          card('Request', facts([['Made by', request.requester], ['Made on', [date(request.date), ' (', relative(request.date), ')']]]), exact)),
        el('section', 'card stack decision',
          el('div', '', el('h2', '', 'Code'), el('p', 'code', request.code),
            request.signable && el('p', 'faint', 'Approve only if the requester sees the same code.')),
          request.state === 'waiting' && !!request.missing && request.approvers && el('p', '', `${request.approvers} can approve this.`),
          request.signable ? [errors, signing(request, errors, () => refresh())] : request.items && request.items.slice(-1).map(signers),
          ['waiting', 'refused'].includes(request.state) && button('Decline', '', () => decline(request, () => refresh())))));
  };
  const refresh = await follow(view, () => api(`waiting/${id}`), draw, (request) => (request.state === 'waiting' ? 2000 : 3600000));
}
