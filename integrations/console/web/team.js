// The team's roster and suspensions.
import { api } from './api.js';
import { mayChange } from './change.js';
import { badge, button, card, date, dialog, el, facts, fill, follow, heading, notice, relative, table } from './dom.js';
import { count, sentence, short } from './words.js';

/** @typedef {Team & Suspensions} TeamView */

/** @param {Roster} roster @param {string} name */
const groupsOf = ({ groups }, name) => groups.filter(({ members }) => members.includes(name)).map((group) => group.name);

/**
 * What a program among the members is. The roster does not mark any other, so those are listed with the people.
 * @param {Team} team @param {Member} member
 */
function serviceOf({ roster, own }, { name, role }) {
  /** @param {string} member */
  const maintains = (member) => groupsOf(roster, member).includes('pleiad.maintainers');
  if (role === 'admin') return '';
  if (role === 'user' && maintains(name)) return 'Maintainer';
  if (roster.members.some((other) => name === `${other.name.slice(0, 25)}-audit` && maintains(other.name))) return 'Maintainer\u2019s auditor';
  const groups = groupsOf(roster, name);
  const hasPolicy = roster.policies.some((policy) => groups.some((group) => policy.name === `transit.${group}`));
  if (hasPolicy || groups.includes('pleiad.agents')) return 'Agent';
  if (roster.policies.some((policy) => policy.name === `transit.${name}`)) return 'Agent with its own keys';
  return own && own.name === name ? 'This console' : '';
}

/** @type {Record<string, string>} */
const ROLES = { admin: 'Administrator', creator: 'Creator of keys', user: 'User' };

/** @param {string[]} list */
const names = (list) => (list.length ? list.map((name, i) => [i > 0 && ', ', el('span', 'name', name)]) : '\u2013');

/** @param {string} name @param {boolean} administrator whether the console has such a key @param {() => unknown} refresh */
function suspend(name, administrator, refresh) {
  const { body, close } = dialog(`Suspend ${name}?`), errors = el('div', '');
  const send = async () => {
    /** @type {{note: string}} */
    const { note } = await api('suspensions', { member: name });
    fill(body, notice('good', `${name} is suspended.`),
      note && notice('warn', sentence(note)), el('div', 'actions', button('Close', 'primary', close)));
    await refresh();
  };
  fill(body, el('p', '', `${name} loses the use of all keys and secrets at once. `,
    'No second approval is needed, and only the quorum can undo this.'),
    !administrator && [notice('warn', 'A suspension needs an administrator\u2019s key, which this console does not have. ',
      'Run this in your own folder:'),
      el('pre', 'inset', `pleiad team suspend ${name.startsWith('-') ? '-- ' : ''}${name}`)],
    errors, el('div', 'actions', button('Cancel', '', close), administrator && button('Suspend', 'danger', send, errors)));
}

/** @param {View} view @param {TeamView} team @param {Member} member @param {() => unknown} refresh */
function memberCells(view, team, member, refresh) {
  const { name, role, spki_sha256: key } = member, service = serviceOf(team, member);
  const suspended = team.suspensions.some((each) => each.member === name);
  const sites = team.roster.passkeys.filter((passkey) => passkey.member === name).map((passkey) => passkey.rp_id);
  return [
    [el('strong', 'name', name), suspended && [' ', badge('bad', 'Suspended')]], service || ROLES[role],
    [key && el('code', 'nowrap', key.slice(0, 16)), sites.length > 0 && el('p', 'faint', 'Passkey at ', names(sites))],
    names(groupsOf(team.roster, name)),
    mayChange(view) && !suspended && role !== 'admin' && service !== 'Maintainer' &&
      button('Suspend', 'quiet', () => suspend(name, team.administrator, refresh))];
}

/** @param {string} title @param {Child[][]} rows */
const members = (title, rows) => rows.length > 0 && [el('h2', 'section', title),
  el('section', 'card flush', table(['Name', 'Role', 'Key', 'Groups', ''], rows, 'members'))];

/** @param {Suspension} suspension */
const suspension = ({ member, by, date: when }) => notice('bad',
  el('strong', '', member ? `${member} is suspended.` : 'All keys and secrets are suspended.'),
  ` ${by || 'A former administrator'} did that `, relative(when), '. The quorum ends it with ',
  el('code', 'name', `pleiad team resume ${member || '--all'}`), '.');

/** @param {Roster} roster */
const custodians = ({ custodians: all = [], custodian_quorum: quorum }) => [el('h2', 'section', 'Custodians'),
  el('p', 'faint', all.length ? `Any ${quorum} of these ${all.length} can open the vaults and their backups.`
    : ['The team has none, so nobody can open a backup. Have each reply to an invitation with ', el('code', 'name', 'pleiad join --custodian'), '.']),
  all.length > 0 && el('section', 'card flush', table(['Name', 'Fingerprint', 'Key made by'], all.map(({ name, fingerprint, signature }) => [
    el('strong', '', name), el('code', '', fingerprint.replace(/.{4}(?=.)/g, '$& ')), signature ? 'The custodian' : 'An administrator'])))];

/** @param {Profile} profile */
const build = ({ measurements = {}, ...others }) => el('div', 'inset', facts([...Object.entries(others), ...Object.entries(measurements)].map(
  ([name, value]) => [name, el('code', '', [value].flat().map((each) => (typeof each === 'string' ? each : JSON.stringify(each))).join(', '))])));

/** @param {Team} team @param {number} admins */
const warnings = ({ confirmed, own, roster }, admins) => [
  !confirmed && notice('warn', 'Too few vaults answer to confirm that this is the newest roster.'),
  !own && notice('warn', 'This console\u2019s key is not in the roster, so it reads no key. Add it with ', el('code', '', 'pleiad team add'), '.'),
  roster.quorum === admins ? notice('warn', 'If one administrator can no longer sign, nobody can change the team again. Add another.')
    : roster.quorum === 1 && notice('warn', 'Any one administrator can extract the team\u2019s keys. Raise the quorum.')];

/** @param {View} view */
export async function teamPage(view) {
  const load = async () => Object.assign({}, ...await Promise.all([api('team'), api('suspensions')]));
  const refresh = await follow(view, load, (/** @type {TeamView} */ team) => {
    const { roster, own } = team, admins = roster.members.filter(({ role }) => role === 'admin');
    const others = roster.members.filter(({ role }) => role !== 'admin');
    /** @param {Member[]} list */
    const rows = (list) => list.map((member) => memberCells(view, team, member, () => refresh()));
    fill(view.root,
      heading([roster.name, ' ', badge('info', `Roster ${roster.serial}`)],
        `A change needs ${roster.quorum} of ${count(admins.length, 'administrator')}`),
      warnings(team, admins.length),
      team.error && notice('warn', 'Suspensions may be missing here. ', sentence(team.error)),
      team.suspensions.map(suspension),
      members('Administrators', rows(admins)),
      members('Other members', rows(others.filter((member) => !serviceOf(team, member)))),
      members('Services', rows(others.filter((member) => serviceOf(team, member)))),
      custodians(roster),
      roster.groups.length > 0 && [el('h2', 'section', 'Groups'), el('section', 'card flush', table(['Group', 'Members'],
        roster.groups.map((group) => [el('span', 'name', group.name), group.members.length ? names(group.members) : 'Nobody'])))],
      el('h2', 'section', 'Vaults'),
      el('section', 'card flush', table(['Vault', 'Address'],
        roster.vaults.map(({ vault_id: id, endpoint }) => [el('code', '', short(id)), endpoint]))),
      card('Accepted builds of the vault', el('div', 'stack', roster.vault_profiles.map(build))),
      card('Roster', facts([
        ['Team id', el('code', '', team.id)],
        ['Digest', el('code', '', team.roster_sha256)],
        ['Proposed', date(roster.date)],
        ['Replicas', `${roster.replicas} of each new typed key`],
        ['Policies', roster.policies.length > 0 && names([...new Set(roster.policies.map(({ name }) => name))])],
        ['Console', own && `Runs in the folder of ${own.name}`]])));
  }, () => 5000);
}
