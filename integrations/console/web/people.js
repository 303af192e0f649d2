// Registering passkeys, adding them to policies, and inviting people.
import { api } from './api.js';
import { mayChange, reviewChange } from './change.js';
import { badge, button, card, copyButton, date, dialog, download, drawing, el, field, fill, follow, heading, notice, select } from './dom.js';
import { register } from './webauthn.js';

const NAME = /^[a-z0-9][a-z0-9_-]{0,30}$/;

/** @param {string} name @param {Passkey} passkey */
function showPrincipal(name, passkey) {
  const { element, body, close } = dialog(`The principal of ${name}`);
  const text = JSON.stringify(passkey.principal, null, 2);
  fill(body,
    el('p', '', 'The passkey counts once a key\u2019s policy names it. An administrator can add it to a key on this page, or give ',
      'this file to ', el('code', '', 'pleiad policy new --approver'), '. It holds no secret.'),
    el('pre', 'inset', text),
    el('div', 'actions', copyButton(text), button('Download', '', () => download(`${name}.json`, text)),
      button('Close', 'primary', close)));
  return element;
}

/**
 * The command runs at a terminal, so that a member's own key asks for the passkey.
 * @param {string} name @param {Passkey} passkey @param {Roster} roster
 */
function addToRoster(name, passkey, roster) {
  const { element, body, close } = dialog(`Add ${name} to the roster`);
  const names = roster.members.map((member) => member.name).filter((each) => `${name}-`.startsWith(`${each}-`));
  const member = names.sort((a, b) => b.length - a.length)[0];
  const command = `pleiad team add ${member || name} --passkey ${name}.json`;
  fill(body,
    el('p', '', 'The passkey counts once the roster lists it. Download it, and run this in your own folder. The file holds no secret.'),
    !member && notice('warn', `The team has no member ${name}, so this adds one. For a present member, put in their name.`),
    el('pre', 'inset', command),
    roster.quorum > 1 && el('p', 'faint', 'An administrator then approves it, here or with ', el('code', '', 'pleiad approve'), '.'),
    el('div', 'actions', copyButton(command), button('Download', '', () => download(`${name}.json`, JSON.stringify(passkey.principal, null, 2))),
      button('Close', 'primary', close)));
  return element;
}

/** @param {string} name @param {Passkey} passkey @param {Roster} roster */
function standing(name, passkey, roster) {
  const listed = roster.passkeys.find((each) => each.credential_id === passkey.principal.credential_id);
  return listed ? badge('good', `In the roster for ${listed.member}`) : button('Add to the roster', '', () => addToRoster(name, passkey, roster));
}

/** @param {View} view @param {string} name */
async function addToKey(view, name) {
  /** @type {KeyList} */
  const { keys, labels } = await api('keys');
  const { body, close } = dialog(`Add ${name} to a key`);
  const key = select(keys.map((each) => [each, labels[each]]));
  const group = select([['managers', 'Manager'], ['auditors', 'Auditor'], ['owner', 'Owner']]);
  const review = () => {
    close();
    return reviewChange(view, key.value, { action: 'add_passkey', passkey: name, group: group.value }, `${name} to \u201c${labels[key.value]}\u201d`);
  };
  fill(body, keys.length ? el('div', 'fields', field('Key', key), field('As', group)) : el('p', '', 'There are no keys yet.'),
    el('div', 'actions', button('Cancel', '', close), keys.length > 0 && button('Review', 'primary', review)));
  key.focus();
}

/** @param {View} view @param {string} name */
function remove(view, name) {
  const { body, close } = dialog(`Remove ${name} from this list?`);
  const errors = el('div', '');
  const confirm = () => api(`passkeys/${name}/remove`, {}).then(view.reload);
  fill(body, el('p', '', 'Policies and rosters that name the passkey keep it. To end its rights, change those.'), errors,
    el('div', 'actions', button('Cancel', '', close), button('Remove', 'danger', confirm, errors)));
}

/** @param {string} role @param {string} name */
async function invite(role, name) {
  /** @type {{link: string, qr: string[]}} */
  const { link, qr } = await api('invitations', { role, name });
  const { body, close } = dialog(`Invite ${name}`);
  const path = qr.flatMap((row, y) => [...row].map((dark, x) => (dark === '1' ? `M${x} ${y}h1v1h-1z` : ''))).join('');
  fill(body, el('p', '', 'Give this link to one person. It works once, within 24 hours.'),
    drawing(path, `-4 -4 ${qr.length + 8} ${qr.length + 8}`, 'qr'), el('pre', 'inset', link),
    el('div', 'actions', copyButton(link), button('Close', 'primary', close)));
}

function dataOwnerInvitation() {
  const name = el('input', { maxlength: '31', autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false' }), errors = el('div', '');
  return el('section', 'card stack', el('div', '', el('h2', '', 'Invite a data owner'),
    el('p', 'faint', 'Data owners see only their own keys, and consent to new builds or decline them.')),
  el('div', 'fields', field('Name of their directory', name),
    button('Invite a data owner', '', () => invite('data-owner', name.value.trim()), errors)), errors);
}

function teamInvitation() {
  const name = el('input', { maxlength: '31', autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false' }), errors = el('div', '');
  /** @param {string} role */
  const send = (role) => () => {
    const chosen = name.value.trim().toLowerCase();
    if (!NAME.test(chosen)) throw new Error('Enter their name in letters, digits, hyphens and underscores, such as bob.');
    return invite(role, chosen);
  };
  return el('section', 'card stack', el('div', '', el('h2', '', 'Invite someone'),
    el('p', 'faint', 'Approvers read every page, decide requests, and register passkeys under this name. ',
      'Administrators can also change keys and invite others.')),
  el('div', 'fields', field('Name of the person', name), button('Invite an approver', '', send('approver'), errors),
    button('Invite an administrator', '', send('administrator'), errors)), errors);
}

/** @param {Passkey} passkey */
const origin = ({ registered, by, invited_by: inviter }) => [date(registered),
  inviter && ` \u00b7 registered by ${by || 'an unnamed administrator'}, invited ${inviter === 'the command line' ? 'from' : 'by'} ${inviter}`];

/** @param {View} view @param {string[]} taken @param {Roster | null} roster */
function registration(view, taken, roster) {
  const name = el('input', { maxlength: '31', autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false', placeholder: 'alice' });
  const errors = el('div', ''), own = view.session ? view.session.name : '';
  name.value = taken.includes(own) ? '' : own;
  if (own) name.placeholder = `${own}-phone`;
  const create = button('Create passkey', 'primary', async () => {
    const chosen = name.value.trim().toLowerCase();
    if (!NAME.test(chosen)) throw new Error('Choose a name of letters, digits, hyphens and underscores, such as alice.');
    if (!mayChange(view) && !`${chosen}-`.startsWith(`${own}-`)) {
      throw new Error(`You were invited as ${own}. Use that name, or one such as ${own}-phone.`);
    }
    if (taken.includes(chosen)) throw new Error(`There is a passkey named ${chosen}. Choose another name.`);
    /** @type {Passkey} */
    const passkey = await api('passkeys', await register(chosen));
    (roster ? addToRoster(chosen, passkey, roster) : showPrincipal(chosen, passkey)).addEventListener('close', view.reload);
  }, errors);
  name.addEventListener('keydown', (event) => event.key === 'Enter' && create.click());
  return el('section', 'card stack', el('div', '', el('h2', '', 'Register a passkey'),
    el('p', 'faint', `It works at ${location.host}. A password manager may copy it to your other devices; a security key does not.`)),
  el('div', 'fields', field(roster ? 'Your name in the team' : 'Your name in policies', name), create), errors);
}

/** @param {View} view */
export async function passkeysPage(view) {
  /** @type {{passkeys: Record<string, Passkey>}} */
  const { passkeys } = await api('passkeys');
  /** @type {Team | null} */
  const team = view.session && view.session.team ? await api('team') : null;
  const roster = team && team.roster;
  const names = Object.keys(passkeys).sort(), errors = el('div', '');
  const standings = names.map(() => el('span', 'standing'));
  fill(view.root, heading('Passkeys', 'Approve with a fingerprint, a face or a security key'), registration(view, names, roster), errors,
    names.length > 0 && card('Registered', names.map((name, i) => el('div', 'row wrap',
      el('div', 'grow', el('strong', '', name), el('p', 'faint', origin(passkeys[name]))),
      el('div', 'actions', roster && standings[i], button('Principal', '', () => showPrincipal(name, passkeys[name])),
        mayChange(view) && [button('Add to a key', '', () => addToKey(view, name), errors), button('Remove', 'quiet', () => remove(view, name))])))),
    mayChange(view) && teamInvitation(),
    mayChange(view) && view.session && view.session.data_owners && dataOwnerInvitation());
  /** @param {Team} newest */
  const draw = (newest) => names.forEach((name, i) => fill(standings[i], standing(name, passkeys[name], newest.roster)));
  if (roster) await follow(view, () => api('team'), draw, () => 2000);
}
