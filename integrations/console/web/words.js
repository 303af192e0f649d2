// How operations and states read on the pages.
import { intention } from './summary.js';

/** @type {Map<string, string>} */
const OPERATIONS = new Map(Object.entries({
  sign: 'Sign with', verify: 'Verify with', wrap: 'Encrypt with', unwrap: 'Decrypt with',
  mac: 'Compute a MAC with', mac_verify: 'Verify a MAC with', agree: 'Compute a shared secret with',
  derive: 'Derive a key from', rotate: 'Rotate',
  export: 'Release', describe: 'Describe', read_policy: 'Read the policy of', update_policy: 'Change the policy of',
  promote: 'Admit a new build to', revoke: 'Drop a staged build of', retire: 'Retire a build of',
  freeze: 'Freeze', unfreeze: 'Unfreeze', delete: 'Delete', restore: 'Restore', destroy: 'Destroy',
  replicate: 'Replicate', hand_over: 'Move', roster: 'Change the team',
}));

/** @type {Record<string, [Tone, string]>} */
export const STATES = {
  waiting: ['info', 'Waiting'], done: ['good', 'Done'], collected: ['good', 'Approved'],
  declined: ['bad', 'Declined'], failed: ['bad', 'Failed'], expired: ['plain', 'Expired'],
  withdrawn: ['plain', 'Withdrawn'], partial: ['warn', 'Unfinished'], superseded: ['plain', 'Superseded'],
  refused: ['bad', 'Refused'], closed: ['plain', 'Closed'],
};

/**
 * An application's key is stored as app.NAME..KEY, and people call it NAME/KEY.
 * @param {string} name
 */
export const keyLabel = (name) => name.replace(/^app\.(.+?)\.\.(?=[A-Za-z0-9])/, '$1/');

/**
 * A tracked disk or secret has no page of its own; see tracked.c.
 * @param {string} name
 */
export const isTracked = (name) => /^tracked-[0-9a-f]{32}$/.test(name);

/**
 * The name in the console's folder, or else the requester's.
 * @param {InboxRecord} record
 */
export const keyName = ({ summary, key_known: known }) => keyLabel(typeof known === 'string' ? known : summary.name);

/**
 * The policy decides the reshare of a threshold key as a hand-over, and only that kind has a sentence.
 * @param {Summary} summary
 */
export const isReshare = ({ op, document }) => op === 'hand_over' && Boolean(document && document.summary);

/** @param {string} op */
export const operation = (op) => OPERATIONS.get(op) || op;

/** @param {Summary} summary */
const verb = (summary) => (isReshare(summary) ? 'Reshare' : operation(summary.op));

/** @param {string} clause */
export const sentence = (clause) => clause && `${clause.charAt(0).toUpperCase()}${clause.slice(1).replace(/\.$/, '')}.`;

/**
 * Whether the signer's summary begins with a sentence that names both a member and what they ask for. Otherwise that
 * sentence has the digest of a key, or no name.
 * @param {InboxRecord} record
 */
export const hasIntention = ({ text, summary, key_known: known }) =>
  Boolean(text) && (summary.op === 'roster' || (Boolean(summary.requester_member) && known === true));

/** @param {InboxRecord} record */
export const requestTitle = (record) => (hasIntention(record) ? intention(record.text || '')
  : `${verb(record.summary)} \u201c${keyName(record)}\u201d${record.key_known ? '' : ' (claimed)'}`);

/**
 * The only client that can use the approval, as the vaults' policy names it. Anyone can make a request for any client.
 * @param {InboxRecord} record
 */
export function beneficiary({ own, check, summary }) {
  if (summary.op === 'roster') return 'The team';
  if (own) return 'This console';
  if (summary.requester_member) return `team/${summary.requester_member}`;
  if (check && check.state !== 'unknown') return check.requester_name || 'An unnamed client';
  return summary.requester_name ? `${summary.requester_name} (claimed)` : 'An unnamed client';
}

/** @type {[RegExp, string][]} */
const FAILURES = [
  [/^NET_/, 'The vault does not answer. Start it, or check the network.'],
  [/^WITNESSES_|^OUTCOME_UNKNOWN$/, 'The vault has lost its quorum. Start the vaults or witnesses that are down.'],
  [/^VAULT_LOCKED$/, 'The vault\u2019s host was updated, and it waits to be opened. Run pleiad constellation status.'],
  [/^DENIED$/, 'The vault does not show the key to this console. Ask the key\u2019s owner to add the console as an auditor.'],
  [/^LOG_LOCKED$|^DISK_FULL$/, 'The vault cannot write its log. Free space on its disk, and restart it.'],
  [/^AUDIT_(SMALLER|FORKED|ROOT)$|^LOG_(ROLLED_BACK|FORKED)$/, 'The log contradicts what the vault signed before. Do not trust this vault.'],
  [/^AUDIT_|^LOG_|^TREE_|^NOTE_|^RECEIPT_/, 'Check the log with pleiad audit verify, which gives the cause.'],
  [/^PROFILE_|^VAULT_|^ANCHOR_|^COLLATERAL_|ROOT/, 'The vault\u2019s evidence is not accepted. Check it with pleiad vault status.'],
  [/^REPLICA_/, 'This copy lacks a change. Run pleiad repair.'],
];

/**
 * What an error's code means, where the server sends no sentence with it.
 * @param {string} code
 */
export const failure = (code) => (FAILURES.find(([pattern]) => pattern.test(code)) || [null, 'Run pleiad drill for the cause.'])[1];

/** @type {Record<string, string>} */
const RATINGS = {
  UpToDate: 'Up to date', SWHardeningNeeded: 'Needs software hardening', ConfigurationNeeded: 'Needs a change of its settings',
  ConfigurationAndSWHardeningNeeded: 'Needs hardening and a change of its settings', OutOfDate: 'Out of date',
  OutOfDateConfigurationNeeded: 'Out of date, and needs a change of its settings', Revoked: 'Revoked',
};

/** @param {string} status the vendor's TCB status */
export const rating = (status) => RATINGS[status] || status;

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${n.toLocaleString('en')} ${noun}${n === 1 ? '' : 's'}`;

/** @param {string} id */
export const short = (id) => id.slice(0, 8);

/** @param {Summary} summary */
export const progress = ({ needed, missing }) => `${Math.max(needed - missing, 0)} of ${count(needed, 'approval')}`;

/** @param {KeyHealth} key */
export const custody = (key) => (key.custody === 'split' ? `Split, ${key.needed} of ${key.vaults.length}`
  : key.threshold ? `${key.type}, threshold ${key.threshold} of ${key.vaults.length}`
  : `${key.type}, ${key.vaults.length === 1 ? 'one vault' : `${key.vaults.length} replicas`}`);

/** @param {KeyHealth} key */
export const isFrozen = (key) => key.vaults.some((holder) => holder.state === 'frozen');

/** @param {KeyHealth} key @returns {[Tone, string]} */
export function keyState(key) {
  if (key.verdict === 'unknown') return ['plain', 'Unknown'];
  if (key.verdict === 'lost') return ['bad', 'Lost'];
  if (key.verdict === 'suspended') return ['info', isFrozen(key) ? 'Frozen' : 'Deleted'];
  if (key.status === 'unavailable') return isFrozen(key) ? ['info', 'Frozen'] : ['bad', 'Unavailable'];
  if (key.status === 'degraded') return ['warn', 'Degraded'];
  return key.at_risk ? ['warn', 'No spare vault'] : ['good', 'Healthy'];
}

/** @param {KeyHealth} key */
export const margin = (key) => (key.margin > 0 ? count(key.margin, 'vault') : key.margin === 0 ? 'No vault' : '\u2013');
