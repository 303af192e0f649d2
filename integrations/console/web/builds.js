// One card for each application with a list of builds.
import { api } from './api.js';
import { comparison, mayChange, measurements, provenance } from './change.js';
import { badge, button, card, dialog, el, field, fill, icon, loading, notice, problem, relative, select } from './dom.js';
import { approve } from './webauthn.js';
import { count, sentence } from './words.js';

/** @typedef {{view: View, administrator: boolean, listed: Build[]}} Application */

/** @type {Record<Build['state'], [Tone, string]>} */
const STATES = { staged: ['info', 'Staged'], listed: ['good', 'Listed'], retired: ['plain', 'Retired'] };

/**
 * Has the server act on exactly the build that the page has shown.
 * @template T @param {string} action @param {Build} build @param {object} [more] @returns {Promise<T>}
 */
const act = (action, { application, name, sha256 }, more) => api(`builds/${action}`, { application, name, sha256, ...more });

/** @param {string} verb @param {Build} build */
const command = (verb, { application, name }) => el('code', '', `pleiad profile ${verb} --app ${application} ${name}`);

/** @param {Build} build */
const isRetired = (build) => build.state === 'retired' || Boolean(build.was_retired);

/** @param {Build[]} builds */
const profilesOf = (builds) => Object.fromEntries(builds.map(({ name, profile }) => [name, profile || {}]));

/** @param {Build} build */
function promote(build) {
  const { body, close } = dialog(`Promote \u201c${build.name}\u201d?`), errors = el('div', '');
  const ask = async () => {
    /** @type {{id: string}} */
    const { id } = await act('promote', build, { retired: isRetired(build) });
    location.hash = `#/request/${id}`;
  };
  fill(body, isRetired(build) && notice('warn', 'This build was retired, and the promotion undoes that.'),
    el('p', '', `It will be able to use all keys, disks and secrets that refer to the list of ${build.application}. `,
      'The listed builds keep working.'),
    el('p', 'faint', 'You sign the request with your passkey on the next page. It then waits for your colleagues, ',
      'and nothing changes until the team\u2019s quorum has signed it.'),
    errors, el('div', 'actions', button('Cancel', '', close), button('Request promotion', 'primary', ask, errors)));
}

/** @param {Application} application @param {Build} build */
function discard({ view, administrator }, build) {
  const { body, close } = dialog(`Discard \u201c${build.name}\u201d?`), errors = el('div', '');
  fill(body,
    el('p', '', administrator ? 'The proposal is removed from the team\u2019s records.' : 'This console no longer offers the proposal.',
      build.request && ' The request for its promotion is withdrawn.', ' The build can be staged again.'),
    !administrator && el('p', 'faint', 'The console cannot change the team\u2019s records, where the proposal grants nothing and expires ',
      'within 30 days. To remove it there too, and free its name, run ', command('revoke', build), '.'),
    errors, el('div', 'actions', button('Cancel', '', close), button('Discard', 'danger', () => act('discard', build).then(view.reload), errors)));
}

/**
 * A retirement names its signer, so the person chooses a passkey before they tap it.
 * @param {View} view @param {Build} build
 * @returns {Promise<{choice: Child, sign?: () => Promise<object>}>} no `sign` without a passkey
 */
async function signing(view, build) {
  /** @type {[{drafts: RetirementDraft[]}, {passkeys: Record<string, Passkey>}]} */
  const [{ drafts: all }, { passkeys }] = await Promise.all([act('draft-retirement', build), api('passkeys')]);
  const usable = all.filter(({ origins }) => origins.includes(location.origin));
  const own = usable.filter(({ member }) => view.session && member === view.session.name), drafts = own.length ? own : usable;
  if (!drafts.length) return { choice: notice('warn', `No administrator has a passkey for ${location.origin} in the roster.`) };
  /** @param {RetirementDraft} draft */
  const label = ({ member, credential_id: id }) => {
    const name = Object.keys(passkeys).find((each) => passkeys[each].principal.credential_id === id);
    return name && name !== member ? `${member} (${name})` : member;
  };
  const chosen = select(drafts.map((draft) => [draft.credential_id, label(draft)]));
  const sign = async () => {
    const draft = drafts[chosen.selectedIndex];
    return { statement: draft.statement, ...await approve({ challenge: draft.challenge, passkeys: [draft] }) };
  };
  return { choice: field('Sign with the passkey of', chosen), sign };
}

/** @param {Application} application @param {Build} build */
async function retire({ view, administrator, listed }, build) {
  const { element, body, close } = dialog(`Retire \u201c${build.name}\u201d?`), errors = el('div', '');
  const terminal = el('p', 'faint', 'At a terminal, an administrator does the same with ', command('retire', build), '.');
  /** @param {() => Promise<object>} sign */
  const make = async (sign) => {
    /** @type {{note: string}} */
    const { note } = await act('retire', build, await sign());
    const done = button('Close', 'primary', close);
    element.addEventListener('close', view.reload);
    fill(body, notice('good', `${build.name} is retired.`), note && notice('warn', sentence(note)), el('div', 'actions', done));
    done.focus();
  };
  fill(body, loading('Asking the vaults\u2026'));
  try {
    const { choice, sign } = administrator ? { choice: null, sign: async () => ({}) } : await signing(view, build);
    fill(body, listed.length === 1 && notice('warn', `This is the last build of ${build.application}, `,
      'so the application cannot use its keys until another is promoted.'),
    el('p', '', `It loses its access to all keys, disks and secrets of ${build.application} at once, but keeps what it has already read. `,
      'No second approval is needed, and only the quorum can undo this.'),
    choice, terminal, errors,
    el('div', 'actions', button('Cancel', '', close),
      sign && button(administrator ? 'Retire' : [icon('passkeys'), 'Retire with passkey'], 'danger', () => make(sign), errors)));
  } catch (error) {
    fill(body, problem(error), terminal, el('div', 'actions', button('Close', '', close)));
  }
}

/** @param {Application} application @param {Build} build */
function actions(application, build) {
  const may = mayChange(application.view);
  if (build.state === 'listed') return may && button('Retire', '', () => retire(application, build));
  const staged = build.state === 'staged';
  return [
    may && staged && button('Discard', '', () => discard(application, build)),
    build.request ? el('a', { class: 'button', href: `#/request/${build.request}` }, 'Open the request')
      : may && build.profile && button(staged ? 'Promote' : 'Promote again', staged ? 'primary' : '', () => promote(build))];
}

/** @param {Application} application @param {Build} build */
function buildSection(application, build) {
  const { name, state, by, date, profile, sha256 } = build, staged = state === 'staged';
  return el('div', 'stack build',
    el('div', 'heading',
      el('div', 'grow', el('h3', '', name, ' ', badge(...STATES[state]), build.request && [' ', badge('warn', 'Waits for approval')]),
        date && el('p', 'faint', `${STATES[state][1]} by ${by || 'a former member'} `, relative(date)),
        el('p', 'faint', 'digest ', el('code', '', sha256)),
        state === 'listed' && profile && measurements(profile)),
      el('div', 'actions', actions(application, build))),
    staged && build.was_retired && notice('warn', 'This build was retired. Promoting it undoes that.'),
    staged && profile && [comparison({ name, profile }, profilesOf(application.listed)), provenance(build)]);
}

/**
 * The builds that a request of this console would promote, beside the listed ones.
 * @param {string} request its id @returns {Promise<Child>}
 */
export async function promotionCards(request) {
  /** @type {Builds} */
  const { builds } = await api('builds');
  return builds.filter((build) => build.request === request).map(({ application, name, profile = {}, ...claimed }) => {
    const listed = builds.filter((each) => each.application === application && each.state === 'listed');
    return card(`New build of ${application}`, comparison({ name, profile }, profilesOf(listed)), provenance(claimed));
  });
}

/** @param {View} view @returns {Promise<Child>} */
export async function applicationCards(view) {
  /** @type {Builds} */
  const { builds, administrator = false, error } = await api('builds');
  const cards = [...new Set(builds.map((build) => build.application))].map((name) => {
    const own = builds.filter((build) => build.application === name);
    const listed = own.filter(({ state }) => state === 'listed');
    return el('section', 'card stack application',
      el('div', '', el('h2', 'title', name),
        el('p', 'faint', listed.length ? `${count(listed.length, 'build')} can use the keys, disks and secrets that refer to this list.`
          : 'No build is listed, so none can use the keys that refer to this list.')),
      own.map((build) => buildSection({ view, administrator, listed }, build)));
  });
  return [error && notice('warn', 'The staged builds cannot be read. ', sentence(error)), cards];
}
