// Building blocks of the pages. Strings only ever become text nodes.
import { now, Refusal } from './api.js';

// Control characters and invisible formatting could reorder or hide parts of a name.
const HIDDEN = /(?![\n\t])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** @param {Element} parent @param {Child} child */
function append(parent, child) {
  if (Array.isArray(child)) child.forEach((each) => append(parent, each));
  else if (child instanceof Node) parent.append(child);
  else if (child || child === 0) parent.append(String(child).replace(HIDDEN, '\ufffd'));
}

/** @param {Element} parent @param {Child[]} children */
export function fill(parent, ...children) {
  parent.replaceChildren();
  append(parent, children);
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag @param {string | Record<string, string>} attributes a string is the class
 * @param {Child[]} children
 */
export function el(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(typeof attributes === 'string' ? { class: attributes } : attributes)) {
    if (value) element.setAttribute(name, value);
  }
  append(element, children);
  return element;
}

/** @param {string} path @param {string} box @param {string} className */
export function drawing(path, box, className) {
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  const shape = document.createElementNS('http://www.w3.org/2000/svg', 'path');
  shape.setAttribute('d', path);
  svg.setAttribute('viewBox', box);
  svg.setAttribute('class', className);
  svg.setAttribute('aria-hidden', 'true');
  svg.append(shape);
  return svg;
}

const ICONS = {
  inbox: 'M3 13l3-8h12l3 8v6H3zM3 13h5l1 3h6l1-3h5',
  overview: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z',
  upgrades: 'M12 17V4M6 10l6-6 6 6M5 21h14',
  audit: 'M5 3h14v18H5zM9 8h6M9 12h6M9 16h3',
  passkeys: 'M8 11a4.5 4.5 0 1 0 .01 0M11.3 12.2L20 3.5M16.5 7l3 3',
  team: 'M9 4a3.5 3.5 0 1 0 .01 0M2.5 20c0-7.5 13-7.5 13 0M16 4.3a3.5 3.5 0 0 1 0 6.4M18 14.7c2.2.9 3.5 2.7 3.5 5.3',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
};

/** @param {keyof ICONS} name */
export const icon = (name) => drawing(ICONS[name], '0 0 24 24', 'icon');

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => el('span', `badge ${tone}`, text);

/** @param {Tone} tone @param {Child[]} children */
export const notice = (tone, ...children) =>
  el('div', { class: `notice ${tone}`, role: tone === 'bad' ? 'alert' : 'status' }, children);

/** @param {unknown} error */
export function problem(error) {
  const text = error instanceof Error ? error.message : String(error);
  const shown = notice('bad', text.charAt(0).toUpperCase() + text.slice(1));
  if (error instanceof Refusal) shown.dataset.code = error.code;
  return shown;
}

/** @param {Child} title @param {Child} [subtitle] @param {Child} [actions] */
export const heading = (title, subtitle, actions) =>
  el('div', 'heading', el('div', '', el('h1', '', title), subtitle && el('p', 'faint', subtitle)),
    actions && el('div', 'actions', actions));

/** @param {string} href @param {string} text */
export const back = (href, text) => el('a', { href, class: 'back' }, `\u2190 ${text}`);

/** @param {Child} title @param {Child[]} children */
export const card = (title, ...children) => el('section', 'card', title && el('h2', '', title), children);

/** @param {keyof ICONS} name @param {string} title @param {Child[]} children */
export const empty = (name, title, ...children) =>
  el('section', 'card empty', icon(name), el('h2', '', title), el('p', 'faint', children));

/** @param {string} text */
export const loading = (text) => el('p', { class: 'faint loading', role: 'status' }, text);

/**
 * Rows without a value are left out.
 * @param {[string, Child][]} rows
 */
export const facts = (rows) =>
  el('dl', 'facts', rows.filter(([, value]) => value).map(([name, value]) => [el('dt', '', name), el('dd', '', value)]));

/**
 * On a phone each row becomes a block.
 * @param {string[]} heads @param {Child[][]} rows @param {string} [className]
 */
export const table = (heads, rows, className = '') =>
  el('table', className, el('thead', '', el('tr', '', heads.map((head) => el('th', { scope: 'col' }, head)))),
    el('tbody', '', rows.map((row) => el('tr', '', row.map((cell, i) => el('td', { 'data-label': heads[i] }, cell))))));

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => el('label', 'field', el('span', '', label), control);

/** @param {[string, string][]} options values and their labels */
export const select = (options) => el('select', '', options.map(([value, label]) => {
  const option = el('option', '', label);
  option.value = value;
  return option;
}));

/**
 * A button that ignores clicks while its action runs, and shows the action's failure in `errors`.
 * @param {Child} label @param {string} className @param {() => unknown} action @param {HTMLElement} [errors]
 */
export function button(label, className, action, errors) {
  const element = el('button', { type: 'button', class: className }, label);
  element.addEventListener('click', async () => {
    if (element.hasAttribute('aria-busy')) return;
    element.setAttribute('aria-busy', 'true');
    if (errors) fill(errors);
    try {
      await action();
    } catch (error) {
      if (!errors) throw error;
      fill(errors, problem(error));
    } finally {
      element.removeAttribute('aria-busy');
    }
  });
  return element;
}

/** @param {string} text */
export function copyButton(text) {
  const element = button('Copy', '', async () => {
    fill(element, await navigator.clipboard.writeText(text).then(() => 'Copied', () => 'Select it to copy'));
  });
  return element;
}

/** @param {string} name @param {string} text JSON */
export function download(name, text) {
  const href = URL.createObjectURL(new Blob([text, '\n'], { type: 'application/json' }));
  el('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/**
 * Opens a modal dialog, which the caller fills through `body`.
 * @param {string} title
 */
export function dialog(title) {
  const body = el('div', 'stack');
  const element = el('dialog', { 'aria-labelledby': 'dialog-title' }, el('h2', { id: 'dialog-title' }, title), body);
  element.addEventListener('close', () => element.remove());
  document.body.append(element);
  element.showModal();
  return { element, body, close: () => element.close() };
}

/** @param {number | string} time Unix seconds or RFC 3339 */
export const seconds = (time) => (typeof time === 'number' ? time : Date.parse(time) / 1000);

/** @param {number | string} time */
export const date = (time) =>
  new Date(seconds(time) * 1000).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short' });

/** @param {number} time */
function distance(time) {
  const left = time - now(), size = Math.abs(left);
  const format = new Intl.RelativeTimeFormat('en');
  if (size < 60) return left > 1 ? 'in under a minute' : 'just now';
  if (size < 2 * 3600) return format.format(Math.round(left / 60), 'minute');
  if (size < 48 * 3600) return format.format(Math.round(left / 3600), 'hour');
  return format.format(Math.round(left / 86400), 'day');
}

/**
 * A time such as "in 5 minutes", which keeps itself current.
 * @param {number | string} time
 */
export const relative = (time) =>
  el('time', { datetime: new Date(seconds(time) * 1000).toISOString(), title: date(time) }, distance(seconds(time)));

setInterval(() => {
  document.querySelectorAll('time').forEach((time) => fill(time, distance(seconds(time.dateTime))));
}, 5000);

/**
 * Draws a page again, and keeps the keyboard's focus on its link. A button does not get the focus back, because it may
 * now approve something else.
 * @param {HTMLElement} root @param {() => void} draw
 */
function redraw(root, draw) {
  const focused = document.activeElement;
  draw();
  if (!(focused instanceof HTMLAnchorElement) || focused.isConnected) return;
  [...root.querySelectorAll('a')].find((link) => link.href === focused.href)?.focus({ preventScroll: true });
}

/**
 * Draws a document now, and again whenever it has changed. Returns a function that does so at once.
 * @template T @param {View} view @param {() => Promise<T>} load @param {(data: T) => void} draw
 * @param {(data: T) => number} pause milliseconds until the next look
 */
export async function follow(view, load, draw, pause) {
  const trouble = el('div', 'trouble');
  let shown = '', timer = 0, latest = 0;
  const look = async () => {
    const mine = ++latest;
    let wait = 3000;
    clearTimeout(timer);
    try {
      const data = await load();
      if (mine !== latest) return;
      if (JSON.stringify(data) !== shown) redraw(view.root, () => draw(data));
      shown = JSON.stringify(data);
      wait = pause(data);
      trouble.remove();
    } catch (error) {
      if (!shown) throw error;
      fill(trouble, problem(error));
      view.root.prepend(trouble);
    }
    if (mine === latest) schedule(wait);
  };
  /** @param {number} wait */
  const schedule = (wait) => {
    timer = setTimeout(later, wait);
  };
  const later = () => {
    if (!view.active()) return;
    if (document.hidden) schedule(1000);
    else look();
  };
  await look();
  return look;
}
