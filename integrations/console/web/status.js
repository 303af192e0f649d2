// The totals and the advice that `pleiad status` prints.
import { card, el, notice, relative } from './dom.js';
import { withCode, withDates } from './summary.js';
import { count } from './words.js';

const ADVICE_SHOWN = 8;

/** @type {[Verdict, string, string][]} */
const VERDICTS = [['lost', 'lost', 'text-bad'], ['unavailable', 'unavailable', 'text-bad'], ['degraded', 'degraded', 'text-warn'],
  ['suspended', 'frozen or deleted', 'faint'], ['unknown', 'unknown', 'faint']];

/** @param {string} label @param {Child} value @param {...Child} lines */
const total = (label, value, ...lines) => el('div', 'card total', el('p', 'faint', label), el('strong', '', value), lines);

/** @param {string} label @param {Record<Verdict, number>} counts @param {...Child} lines */
const items = (label, counts, ...lines) =>
  total(label, Object.values(counts).some(Boolean) ? `${counts.ok.toLocaleString('en')} healthy` : 'None',
    VERDICTS.map(([verdict, word, tone]) => counts[verdict] > 0 && el('p', tone, `${counts[verdict].toLocaleString('en')} ${word}`)), lines);

/** @param {Inventory} inventory */
function backup({ backup_time: time, backup_unknown: unknown, sealed, custodians, not_backed_up: missing, serving, vaults }) {
  const unsure = unknown && !sealed;
  return total('Backup', custodians && time ? relative(time) : unsure ? 'Unknown' : 'None',
    missing > 0 && (!unsure || serving === vaults.length) && el('p', 'text-warn', `${count(missing, 'item')} at risk`),
    el('p', 'faint', sealed ? 'Sealed vaults take none' : count(custodians, 'custodian')));
}

/** @param {Inventory} inventory */
export function totals(inventory) {
  const { serving, vaults, unaccounted } = inventory;
  return el('div', 'totals',
    total('Vaults serving', el('span', serving < vaults.length ? 'text-warn' : '', `${serving} of ${vaults.length}`),
      el('p', 'faint', `${inventory.may_fail} may fail`)),
    items('Keys', inventory.keys), items('Secrets', inventory.secrets),
    items('Disks', inventory.disks,
      unaccounted > 0 && el('p', 'text-warn', `${unaccounted} unaccounted ${unaccounted === 1 ? 'copy' : 'copies'}`)),
    inventory.team && backup(inventory));
}

/** @param {Advice} advice */
const piece = ({ status, text, command, as }) => el('li', '', el('p', status === 'unavailable' ? 'text-bad' : '', withCode(withDates(text))),
  command && el('p', 'faint', as ? `Run as ${as}: ` : 'Run: ', el('code', '', command)));

/** @param {string} title @param {'ol' | 'ul'} list @param {Advice[]} advice */
const pieces = (title, list, advice) => advice.length > 0 &&
  card(title, el(list, list === 'ol' ? 'advice' : 'notes', advice.slice(0, ADVICE_SHOWN).map(piece)),
    advice.length > ADVICE_SHOWN && el('p', 'faint', el('code', '', 'pleiad status --verbose'), ` shows ${advice.length - ADVICE_SHOWN} more.`));

/** @param {Inventory} inventory */
export function attention({ advice }) {
  const problems = advice.filter(({ status }) => status !== 'ok'), notes = advice.filter(({ status }) => status === 'ok');
  return [problems.length === 0 && notice('good', notes.length ? 'There are no problems.' : 'All is well.'),
    pieces(`${count(problems.length, 'problem')}, the most serious first`, 'ol', problems),
    pieces(count(notes.length, 'note'), 'ul', notes)];
}
