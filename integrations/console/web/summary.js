// Lays out a signer's summary. The shape of a line decides only how it looks, so the page says all that a terminal does.
import { date, el, facts, notice } from './dom.js';

// A label takes eleven columns, and its value may continue below it.
const LABELLED = /^(?=.{9} {2}\S)([a-z]+(?: \d+)?) {2,}(.*)$/;
const CONTINUED = /^ {11}\S/;
const TIME = /\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\b/g;
const PATH = /^[-+~] \//;

/** @param {string} text */
export const withDates = (text) => text.replace(TIME, (time) => (Date.parse(time) ? date(time) : time));

/** @param {string} text */
export const withCode = (text) => text.split(/(`[^`]+`|\b[0-9a-f]{16,}\b)/).map((part, i) => (i % 2 ? el('code', '', part.replace(/`/g, '')) : part));

/** @param {string} line */
const depth = (line) => line.search(/\S/);

/** @param {string} text */
function parse(text) {
  const [title, ...lines] = text.split('\n').filter((line) => line.trim());
  /** @type {[string, string][]} */
  const rows = [];
  /** @type {string[]} */
  const changes = [];
  let labelled = false;
  for (const line of lines) {
    const match = line.match(LABELLED);
    /** @type {boolean} */
    const continues = labelled && CONTINUED.test(line);
    if (match) rows.push([match[1], match[2]]);
    else if (continues) rows[rows.length - 1][1] += ` ${line.trim()}`;
    else changes.push(line);
    labelled = Boolean(match) || continues;
  }
  const introduces = changes.length > 1 && changes[0].endsWith(':') && depth(changes[1]) <= depth(changes[0]);
  return { title, introduction: introduces && changes.shift(), rows, changes };
}

/** @param {string} text @param {Child} details */
function item(text, details) {
  if (text.startsWith('WARNING')) return el('li', 'warning', notice('warn', withCode(text)), details);
  return PATH.test(text) ? el('li', 'path', el('code', '', text), details) : el('li', '', withCode(text), details);
}

/**
 * A line that is indented further than the one before gives its details.
 * @param {string[]} lines @returns {HTMLElement}
 */
function outline(lines) {
  const items = [];
  for (let at = 0, end; at < lines.length; at = end) {
    for (end = at + 1; end < lines.length && depth(lines[end]) > depth(lines[at]);) end++;
    items.push(item(lines[at].trim(), end > at + 1 && outline(lines.slice(at + 1, end))));
  }
  return el('ul', 'outline', items);
}

/**
 * A value may be what a key would sign, so it stays as it is.
 * @param {[string, string]} row @returns {[string, Child]}
 */
const fact = ([label, value]) => [label.charAt(0).toUpperCase() + label.slice(1), ['expires', 'roster'].includes(label) ? withDates(value) : value];

/**
 * The sentence with the request's intention, which is its title. A request for several changes lists them at its end.
 * @param {string} text
 */
export function intention(text) {
  const [, recap] = text.split(/^In short:$/m);
  return (recap ? recap.trim().split('\n').join(' ') : parse(text).title).replace(/\.$/, '');
}

/**
 * The page shows the code and the signatures beside the button, so the card leaves those of a single request out.
 * @param {string | undefined} text @param {string[]} [elsewhere] further labels whose values the page shows,
 *   and "title" if its heading is the intention
 */
export function summaryCard(text, elsewhere = []) {
  return text && text.trim().split(/\n\n+/).map((paragraph, _, all) => {
    const { title, introduction, rows, changes } = parse(paragraph);
    const shown = rows.filter(([label]) => !['code', ...elsewhere].includes(label) && (label !== 'approved' || all.length > 1));
    const isHeading = all.length === 1 && elsewhere.includes('title');
    if (isHeading && changes.length + shown.length === 0) return null;
    return el('section', 'card summary', el('h2', 'title', isHeading ? 'What this does' : withCode(title)),
      introduction && el('p', 'faint', withCode(withDates(introduction))),
      changes.length > 0 && outline(changes), shown.length > 0 && facts(shown.map(fact)));
  });
}

/**
 * The first lines, for a row of the inbox.
 * @param {string} text @param {string} [heading] in place of the first
 */
export function preview(text, heading) {
  const { changes } = parse(text), main = changes.filter((line) => depth(line) <= depth(changes[0]));
  return [el('strong', '', heading || intention(text)),
    main.length > 0 && el('p', '', main[0].trim().replace(/:$/, '.'), main.length > 1 && el('span', 'faint', ` (and ${main.length - 1} more)`))];
}
