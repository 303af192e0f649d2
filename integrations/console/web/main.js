// Sessions, navigation and routing.
import { api, hasSession, keepSession, Refusal } from './api.js';
import { auditPage } from './audit.js';
import { consentPage } from './consent.js';
import { button, el, empty, fill, icon, loading, problem } from './dom.js';
import { inboxPage, showWaiting } from './inbox.js';
import { keyPage } from './key.js';
import { overviewPage } from './overview.js';
import { passkeysPage } from './people.js';
import { requestPage } from './request.js';
import { teamPage } from './team.js';
import { watchTrouble } from './trouble.js';
import { upgradesPage } from './upgrades.js';
import { waitingPage } from './waiting.js';

/** @type {[Parameters<typeof icon>[0], string][]} */
const TABS = [['inbox', 'Inbox'], ['overview', 'Overview'], ['upgrades', 'Upgrades'], ['audit', 'Audit'], ['team', 'Team'],
  ['passkeys', 'Passkeys']];

/** @type {Map<string, {tab: string, show: (view: View, subject: string) => Promise<void>}>} */
const PAGES = new Map(Object.entries({
  inbox: { tab: 'inbox', show: inboxPage },
  request: { tab: 'inbox', show: requestPage },
  waiting: { tab: 'inbox', show: waitingPage },
  overview: { tab: 'overview', show: overviewPage },
  key: { tab: 'overview', show: keyPage },
  upgrades: { tab: 'upgrades', show: upgradesPage },
  audit: { tab: 'audit', show: auditPage },
  team: { tab: 'team', show: teamPage },
  passkeys: { tab: 'passkeys', show: passkeysPage },
}));

/** Pages that read the vaults once, and so are loaded again when a vault returns. */
const READ_ONCE = ['key', 'upgrades', 'audit'];

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @returns {Promise<Session | null>} */
async function currentSession() {
  try {
    return hasSession() ? await api('session') : null;
  } catch (error) {
    if (!(error instanceof Refusal && error.code === 'SESSION')) throw error;
    keepSession(null);
    return null;
  }
}

async function signOut() {
  await api('session/end', {});
  keepSession(null);
  await route();
}

/** @param {Session | null} session @param {string} tab */
function drawFrame(session, tab) {
  const tabs = session !== null && session.role !== 'data-owner';
  document.body.classList.toggle('signed-in', tabs);
  if (!tabs || !part('nav').firstChild) {
    fill(part('nav'), tabs && TABS.filter(([name]) => name !== 'team' || session.team).map(([name, label]) =>
      el('a', { href: `#/${name}`, id: `tab-${name}` }, icon(name), el('span', '', label), el('span', 'count'))));
  }
  for (const link of part('nav').children) link.setAttribute('aria-current', link.id === `tab-${tab}` ? 'page' : 'false');
  fill(part('account'), session && [
    el('span', 'faint', session.name || (session.role === 'administrator' ? 'Administrator' : 'Approver')), button('Sign out', 'quiet', signOut)]);
  document.title = tabs ? `${(TABS.find(([name]) => name === tab) || TABS[0])[1]} \u00b7 Pleiad` : 'Pleiad';
}

/**
 * The link is spent by a click, so that a chat program's preview does not spend it.
 * @param {HTMLElement} root @param {string} invitation
 */
function enterPage(root, invitation) {
  const errors = el('div', '');
  const enter = async () => {
    /** @type {{session: string}} */
    const answer = await api('session', { invitation });
    keepSession(answer.session);
    location.replace('#/inbox');
  };
  const welcome = empty('lock', 'Welcome to Pleiad',
    'This link works once. It signs in this browser for 30 days, but Safari forgets that after a week without a visit.');
  welcome.append(button('Sign in', 'primary', enter, errors));
  fill(root, welcome, errors);
}

function reloadWhenIdle() {
  const open = document.querySelector('dialog[open]');
  if (open) open.addEventListener('close', () => document.querySelector('dialog[open]') || route());
  else route();
}

async function route() {
  const [, name, subject = ''] = location.hash.split('/');
  const page = PAGES.get(name) || { tab: 'inbox', show: inboxPage };
  const root = el('div', 'page stack', loading('Loading\u2026'));
  document.querySelectorAll('dialog').forEach((each) => each.close());
  const trouble = el('div', 'page stack notices');
  fill(part('main'), trouble, root);
  try {
    const session = await currentSession();
    if (!root.isConnected) return;
    const view = { root, session, active: () => root.isConnected, reload: route };
    drawFrame(session, page.tab);
    if (name === 'enter') {
      enterPage(root, subject);
    } else if (session && session.role === 'data-owner' && name !== 'request') {
      history.replaceState(null, '', '#/keys');
      await consentPage(view, session.name);
    } else if (session || name === 'request') {
      if (name !== 'inbox') refreshCount();
      if (part('nav').firstChild) watchTrouble(view, trouble, () => READ_ONCE.includes(name) && reloadWhenIdle());
      await page.show({ ...view, session: part('nav').firstChild ? session : null }, encodeURIComponent(subject));
    } else {
      fill(root, empty('lock', 'Sign in with a link', 'Ask an administrator for a one-time link, or run ',
        el('code', '', 'pleiad console --invite administrator'), ' on the console\u2019s host.'));
    }
  } catch (error) {
    fill(root, problem(error), el('div', 'actions', button('Try again', '', route)));
  }
}

function refreshCount() {
  // The page itself reports a console that does not answer.
  if (part('nav').firstChild && !document.hidden) api('requests').then(showWaiting, () => {});
}

window.addEventListener('hashchange', () => {
  window.scrollTo(0, 0);
  part('main').focus({ preventScroll: true });
  route();
});
setInterval(refreshCount, 10000);
route();
