// One request: what it asks for, who has approved, and the buttons.
import { api } from './api.js';
import { planView } from './change.js';
import { back, badge, button, card, dialog, download, el, facts, field, fill, follow, heading, icon, notice, relative } from './dom.js';
import { summaryCard } from './summary.js';
import { approve, hex, usable } from './webauthn.js';
import { beneficiary, count, hasIntention, isReshare, keyName, progress, requestTitle, short, STATES } from './words.js';

/** @type {Record<string, string>} */
const ENDINGS = {
  done: 'Approved, and the vaults have carried it out.',
  partial: 'Approved, but not in force at every vault.',
  collected: 'Approved. The requester has collected the signatures.',
  declined: 'This request was declined.',
  failed: 'The vaults did not carry this out.',
  expired: 'This request has expired and can no longer be approved. The requester must send a new one.',
  superseded: 'Another roster has come into force. If the team still lacks this change, it must be requested again.',
  withdrawn: 'The requester no longer waits for this.',
};

/** @type {Record<string, string>} */
const POLICY = { confirmed: 'Same as at the vaults', differs: 'Not the same as at the vaults', unknown: 'As claimed' };

/**
 * What a typed key would work on. Vaults compute this sentence themselves, and refuse another.
 * @param {Summary} summary @returns {[string, Child]}
 */
function input(summary) {
  const text = (summary.document && summary.document.summary) || '';
  if (isReshare(summary)) return ['Change', text.charAt(0).toUpperCase() + text.slice(1)];
  const digest = text.match(/^the digest ([0-9a-f]{64}), parameter digest [0-9a-f]{64}$/);
  return digest ? ['Digest', el('code', 'digest', digest[1])] :
    ['Input', text.replace(/, parameter digest [0-9a-f]{64}(, list digest [0-9a-f]{64})?$/, '')];
}

/**
 * Every item of a batch. The console has verified these lines against the signed statement.
 * @param {Summary} summary
 */
const batch = ({ document }) => document && document.items &&
  card('Items', el('ol', 'items', document.items.map((line) => el('li', '', el('code', '', line)))));

/** @param {Summary} summary */
const isRoster = (summary) => summary.op === 'roster';

/**
 * What the requester says about the request. Nobody has verified it.
 * @param {Summary} summary
 */
const claims = ({ reason, file_name: file }) => (reason || file) &&
  el('div', 'inset claims', el('h3', '', 'From the requester ', el('span', 'faint', '(claimed, not verified)')),
    facts([['Reason', reason], ['File name', file]]));

/**
 * The console has computed these lines from the roster in force and the one that is signed.
 * @param {InboxRecord} record
 */
function rosterDetails(record) {
  const [title, ...lines] = record.summary.display.split('\n');
  const changes = [el('p', 'faint', title), el('div', 'changes', lines.map((line) => el('p', '', line)))];
  return [
    !record.text && card('What changes', changes),
    card('Request', facts([
      ['Sent from', record.from && [record.from, ' ', el('span', 'faint', '(claimed)')]],
      record.state === 'waiting' ? ['Expires', relative(record.expires)] : ['Received', relative(record.received)],
    ]), claims(record.summary), record.text && el('details', '', el('summary', '', 'The exact change that is signed'), changes))];
}

/** @param {InboxRecord} record */
function signAtTerminal({ id, summary }) {
  const { body, close } = dialog('Sign at a terminal');
  const name = `roster-${summary.code}.json`, errors = el('div', '');
  const save = async () => download(name, JSON.stringify(await api(`requests/${id}/file`)));
  fill(body, el('p', '', 'Download the request, and sign it with your own key. Your terminal shows the change independently of this page.'),
    el('pre', 'inset', `pleiad approve ${name}`,
      summary.missing > 1 && `\npleiad team apply ${name} --to ${location.origin} --to-token TOKEN`), errors,
    el('div', 'actions', button('Download', '', save, errors), button('Close', 'primary', close)));
}

/**
 * The labels of a signer's summary that the card below repeats.
 * @param {Summary} summary
 */
const detailed = ({ document }) => ['key', 'reason', 'file', 'signs', 'expires', ...(document && document.summary ? ['with'] : [])];

/** @param {InboxRecord} record */
function details(record) {
  const { summary } = record;
  if (isRoster(summary)) return rosterDetails(record);
  const client = el('span', 'faint', 'client key ', el('code', '', summary.requester.slice(0, 16)));
  return card('Request', facts([
    ['Key', [keyName(record), ' ', !record.key_known && el('span', 'faint', '(claimed)')]],
    ['For use by', [beneficiary(record), el('br', ''), client]],
    ['Sent from', record.from && [record.from, ' ', el('span', 'faint', '(claimed)')]],
    ['Signs', summary.signs],
    input(summary),
    ['Policy', record.state === 'waiting' && !record.own && (record.check ? POLICY[record.check.state] : 'Comparing with the vaults\u2026')],
    ['Valid at', count(summary.vaults.length, 'vault')],
    record.state === 'waiting' ? ['Expires', relative(record.expires)] : ['Received', relative(record.received)],
  ]), claims(summary), el('details', '', el('summary', '', 'The exact statement that is signed'), el('p', 'statement', summary.display)));
}

/**
 * Warns if the policy in the request cannot be relied on.
 * @param {InboxRecord} record
 */
function verdict({ own, check, state }) {
  if (own || state !== 'waiting' || !check || check.state === 'confirmed') return null;
  if (check.state === 'differs') {
    return notice('bad', 'The policy in this request is not the one that the key\u2019s vaults hold: it was forged, or has changed since. ',
      'The client\u2019s name and the present builds below come from the vaults. Decline, and ask for a new request.');
  }
  return notice('warn', `The request was not compared with the key\u2019s policy, because ${check.reason}. `,
    'Names, present values and the number of approvals are the requester\u2019s claims.');
}

/**
 * The change, with the builds that the vaults admit now where those are known.
 * @param {InboxRecord} record
 */
function change({ own, check, summary }) {
  const claimed = Object.fromEntries(Object.entries(summary.current || {}).map(([name, profile]) => [`${name} (claimed)`, profile]));
  return planView(own ? summary : { ...summary, current: (check && check.current) || claimed });
}

/** @param {Pick<Summary, 'approvals'>} summary */
export const signers = (summary) => summary.approvals.length > 0 && el('ul', 'signers', summary.approvals.map((approval) =>
  el('li', '', approval.error ? badge('bad', 'Invalid signature') : approval.principal && icon('check'),
    approval.principal?.replace(/^team\//, '') ||
      (approval.sub ? `${approval.sub} (unverified token)` : `Unknown key ${short(approval.authenticator)}`))));

/** @param {InboxRecord} record @param {() => unknown} refresh */
function decline(record, refresh) {
  const { body, close } = dialog('Decline this request?');
  const reason = el('input', { maxlength: '100' }), errors = el('div', '');
  fill(body, el('p', 'faint', 'This ends the request for all approvers.'), field('Reason for the requester (optional)', reason), errors,
    el('div', 'actions', button('Cancel', '', close), button('Decline', 'danger', async () => {
      await api(`requests/${record.id}/decline`, { reason: reason.value });
      close();
      await refresh();
    }, errors)));
  reason.focus();
}

/** @param {View} view @param {InboxRecord} record @param {HTMLElement} errors @param {() => unknown} refresh */
function buttons(view, record, errors, refresh) {
  const { summary } = record;
  const sign = async () => {
    await api(`requests/${record.id}/approve`, await approve(summary));
    await refresh();
  };
  const retry = async () => {
    await api(`requests/${record.id}/retry`, {});
    await refresh();
  };
  return el('div', 'stack',
    record.note && notice('warn', record.note),
    record.own && view.session && view.session.team && el('p', 'faint', 'This request waits only in this console, so ',
      el('code', 'nowrap', 'pleiad approve'), ' does not list it.'),
    record.key_known === false && notice('bad', `This is not the key that the console knows as \u201c${summary.name}\u201d. `,
      'Unless that key has just moved to other vaults, decline.'),
    typeof record.key_known === 'string' && notice('bad', `This request acts on the key \u201c${record.key_known}\u201d, `,
      'although the requester gives it another name. Decline, unless you expect that.'),
    record.check && record.check.state === 'differs' && notice('bad', 'This request does not match the key\u2019s policy.'),
    usable(summary).length === 0
      ? notice('warn', `The ${isRoster(summary) ? 'roster' : 'key\u2019s policy'} names no passkey for ${location.origin}.`)
      : button([icon('passkeys'), 'Approve with passkey'], 'primary large', sign, errors),
    isRoster(summary) && button('Sign at a terminal', '', () => signAtTerminal(record)),
    view.session && (isRoster(summary) ? summary.missing === 0 : record.own && summary.approvals.length > 0) &&
      button('Apply with these approvals', '', retry, errors),
    view.session && button('Decline', '', () => decline(record, refresh)));
}

/** @param {View} view @param {string} id */
export async function requestPage(view, id) {
  const errors = el('div', '');
  const load = async () => {
    /** @type {InboxRecord} */
    const record = await api(`requests/${id}`);
    if (record.shared) location.replace(`#/waiting/${id}`);
    if (hex(record.summary.challenge) !== id) throw new Error('This request was altered: it is not the one that the link names.');
    return record;
  };
  /** @param {InboxRecord} record */
  const draw = (record) => {
    const { summary } = record, [tone, word] = STATES[record.state];
    const waiting = record.state === 'waiting';
    fill(view.root, view.session && back('#/inbox', 'Inbox'), heading([requestTitle(record), ' ', badge(tone, word)]),
      !waiting && notice(tone, ENDINGS[record.state], ' ', record.note), verdict(record),
      el('div', 'columns', el('div', 'stack', summaryCard(record.text, [...detailed(summary), hasIntention(record) ? 'title' : '']),
        details(record), batch(summary), change(record)),
        el('section', 'card stack decision',
          el('div', '', el('h2', '', 'Code'), el('p', 'code', summary.code),
            waiting && (!record.own || isRoster(summary)) && el('p', 'faint', 'Approve only if the requester sees the same code.')),
          el('div', '', el('h2', '', progress(summary)), signers(summary),
            waiting && summary.requester_member &&
              el('p', 'faint', `${summary.approvers || 'Others'} must approve this for ${summary.requester_member}.`)),
          errors, waiting && buttons(view, record, errors, () => refresh()))));
  };
  const refresh = await follow(view, load, draw, (record) => (['waiting', 'partial'].includes(record.state) ? 1000 : 60000));
  api(`requests/${id}/check`, {}).then(refresh).catch(() => {}); // follow() reports a console that does not answer
}
