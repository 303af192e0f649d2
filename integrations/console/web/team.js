// The team's roster.
import { api } from './api.js';
import { badge, card, date, el, facts, fill, follow, heading, notice, table } from './dom.js';
import { count, short } from './words.js';

/** @type {Record<string, string>} */
const ROLES = { admin: 'Administrator', creator: 'Creator of keys', user: 'User' };

/** @param {string} title @param {Roster} roster @param {Member[]} members */
const people = (title, { groups, passkeys }, members) => members.length > 0 && [el('h2', 'section', title),
  el('section', 'card flush', table(['Name', 'Role', 'Key', 'Passkeys', 'Groups'], members.map(({ name, role, spki_sha256: key }) => [
    el('strong', '', name), ROLES[role], key ? el('code', '', key.slice(0, 16)) : '\u2013',
    passkeys.filter(({ member }) => member === name).map(({ rp_id: site }) => site).join(', ') || '\u2013',
    groups.filter((group) => group.members.includes(name)).map((group) => group.name).join(', ') || '\u2013'])))];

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
  await follow(view, () => api('team'), (/** @type {Team} */ team) => {
    const { roster, own } = team, admins = roster.members.filter(({ role }) => role === 'admin');
    fill(view.root,
      heading([roster.name, ' ', badge('info', `Roster ${roster.serial}`)],
        `A change needs ${roster.quorum} of ${count(admins.length, 'administrator')}`),
      warnings(team, admins.length),
      people('Administrators', roster, admins),
      people('Other members', roster, roster.members.filter(({ role }) => role !== 'admin')),
      roster.groups.length > 0 && card('Groups', facts(roster.groups.map(({ name, members }) => [name, members.join(', ') || 'Nobody']))),
      el('h2', 'section', 'Vaults'),
      el('section', 'card flush', table(['Vault', 'Address'],
        roster.vaults.map(({ vault_id: id, endpoint }) => [el('code', '', short(id)), endpoint]))),
      card('Accepted builds', el('div', 'stack', roster.vault_profiles.map(build))),
      card('Roster', facts([
        ['Team id', el('code', '', team.id)],
        ['Digest', el('code', '', team.roster_sha256)],
        ['Proposed', date(roster.date)],
        ['Replicas', `${roster.replicas} of each new typed key`],
        ['Policies', roster.policies.map(({ name }) => name).join(', ')],
        ['Console', own && `Runs in the folder of ${own.name}`]])));
  }, () => 2000);
}
