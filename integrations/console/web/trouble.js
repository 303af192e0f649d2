// The notices above every page: vaults that do not answer, and changes that some vault lacks.
import { api } from './api.js';
import { keyLink, mayChange } from './change.js';
import { button, el, fill, notice } from './dom.js';

const UNFOLDED_MAX = 2;

/** @type {Record<string, string>} */
const NOUNS = {
  promote: 'Promoting a build of', drop: 'Dropping a build of', retire: 'Retiring a build of',
  freeze: 'Freezing', unfreeze: 'Unfreezing', add_passkey: 'Adding a passkey to',
};

/** @param {View} view @param {Unfinished} change @param {() => unknown} refresh */
function unfinishedCard(view, { id, key, label, action, state, asked, note, command }, refresh) {
  const errors = el('div', '');
  /** @param {string} what */
  const act = (what) => () => api(`unfinished/${id}/${what}`, {}).then(refresh);
  return el('section', 'card stack unfinished',
    el('div', '', el('h2', '', `${NOUNS[action] || action} `, keyLink(key, label), ' is unfinished'),
      el('p', '', note), state === 'stopped' && command && el('p', '', 'The owner can run ', el('code', '', command))),
    errors,
    el('div', 'actions', state === 'approval' && el('a', { class: 'button', href: `#/request/${asked}` }, 'Open the request'),
      mayChange(view) && [state !== 'approval' && button('Try now', '', act('retry'), errors),
        button(state === 'stopped' ? 'Dismiss' : 'Give up', 'quiet', act('dismiss'), errors)]));
}

/**
 * Keeps `root` up to date while the view is open.
 * @param {View} view @param {HTMLElement} root @param {() => void} recovered called when a vault returns or a change ends
 */
export function watchTrouble(view, root, recovered) {
  /** @type {Trouble | null} */
  let shown = null;
  const refresh = async () => {
    /** @type {Trouble} */
    const now = await api('trouble');
    const before = shown;
    if (!view.active() || JSON.stringify(now) === JSON.stringify(before)) return;
    shown = now;
    const cards = now.unfinished.map((change) => unfinishedCard(view, change, refresh));
    const open = root.querySelector('details[open]') !== null;
    fill(root, now.down.length > 0 && notice('warn', el('strong', '', 'Not answering: '), `${now.down.join(', ')}. `,
      'Start what is down. The overview shows whether keys are affected.'), cards.length <= UNFOLDED_MAX ? cards
      : el('details', open ? { class: 'card unfinished', open: '' } : 'card unfinished',
        el('summary', '', `${cards.length} changes are unfinished`), el('div', 'stack', cards)));
    if (before && (now.down.length < before.down.length || now.unfinished.length < before.unfinished.length)) recovered();
  };
  const poll = async () => {
    if (!view.active()) return;
    // The page itself reports a console that does not answer.
    if (!document.hidden) await refresh().catch(() => {});
    setTimeout(poll, 1000);
  };
  poll();
}
