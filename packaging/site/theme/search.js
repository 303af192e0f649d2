// Lists the sections of MkDocs's index that contain every word of the query. The theme's own search cannot serve: it
// needs a web worker, which a page under file:// may not start, and it reads --dry-run as words to exclude.
'use strict';

const SHOWN = 50;
const input = document.querySelector('.site-search input');
const pageOf = (entry) => entry.location.split('#')[0];
const titles = new Map(searchIndex.docs.filter((entry) => !entry.location.includes('#'))
  .map((entry) => [entry.location, entry.title]));
const sections = searchIndex.docs.filter((entry) => entry.location.includes('#'));

// Matches the beginning of a word, so that "restore" also finds "restored".
function pattern(words) {
  const escaped = words.map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  return new RegExp(`(?<![a-z0-9])(${escaped.join('|')})`, 'gi');
}

// A synopsis explains nothing, and most readers want a guide before they want a design.
function weight(section) {
  if (section.location.endsWith('#SYNOPSIS')) return 0.1;
  if (section.location.startsWith('docs/guides/')) return 1.5;
  return /^(docs\/review|tests)\//.test(section.location) ? 0.5 : 1;
}

// Returns 0 if the section lacks a word. A word counts most in the section's heading.
function score(section, patterns) {
  const scores = patterns.map((word) => {
    const count = (text) => (text.match(word) ?? []).length;
    return 4 * Math.min(count(section.title), 1) + Math.min(count(titles.get(pageOf(section))), 1)
      + Math.log2(1 + count(section.text));
  });
  return scores.includes(0) ? 0 : weight(section) * scores.reduce((sum, one) => sum + one, 0);
}

function excerpt(text, anyWord) {
  const start = text.lastIndexOf(' ', text.search(anyWord) - 80) + 1;
  const end = text.indexOf(' ', start + 240);
  return (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
}

function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function result(section, anyWord) {
  const marked = (text) => text.split(anyWord).map((part, i) => (i % 2 ? element('mark', part) : part));
  const page = titles.get(pageOf(section));
  const link = element('a', ...marked(page === section.title ? page : `${page} › ${section.title}`));
  link.href = section.location;
  return element('p', link, ...marked(excerpt(section.text, anyWord)));
}

function search() {
  const words = input.value.split(/[\s"`]+/).filter(Boolean);
  const patterns = words.map((word) => pattern([word]));
  const found = sections.map((section) => ({ section, score: score(section, patterns) }))
    .filter((hit) => hit.score > 0).sort((a, b) => b.score - a.score);
  let count = found.length === 1 ? 'One section matches.' : `${found.length} sections match.`;
  if (found.length > SHOWN) count += ` These are the best ${SHOWN}.`;
  document.getElementById('count').textContent = words.length ? count : 'Type a word, an option or an error code.';
  document.getElementById('results')
    .replaceChildren(...found.slice(0, SHOWN).map((hit) => result(hit.section, pattern(words))));
}

input.value = new URLSearchParams(location.search).get('q') ?? '';
input.addEventListener('input', () => {
  history.replaceState(null, '', `?${new URLSearchParams({ q: input.value })}`);
  search();
});
search();
