"""Tells MkDocs which pages the manual has, adds mandoc's HTML and the search index, and checks every link.

The site has the layout of the source tree, so a relative link means the same on a git host and here. It contains
docs/ and whatever a page links to. A linked source file becomes a page that shows it, and a linked folder becomes
its README.md or a list of its files. Only what packaging/list-sources names is part of the tree. Each warning fails the
build.
"""
import html
import logging
import os
import re
import subprocess
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from mkdocs.contrib.search.search_index import SearchIndex
from mkdocs.structure.files import File, Files
from mkdocs.structure.toc import get_toc

ROOT = Path(__file__).resolve().parents[2]
SOURCES = set(subprocess.check_output([ROOT / 'packaging/list-sources'], encoding='utf-8').splitlines())
FOLDERS = {str(folder) for path in SOURCES for folder in Path(path).parents[:-1]}
HOME, INDEX, MANUAL_PAGES, SEARCH = 'README.md', 'docs/README.md', 'docs/man', 'search.md'
PICTURES = ('.svg', '.png')
UNUSED_THEME_FILES = re.compile(r'\.map$|/lunr/|/workers/|^assets/images/')
# A relative path in a Markdown link or in an HTML attribute, without its anchor.
LINK = re.compile(r'(?:(?<=\]\()|(?<= src=")|(?<= href="))[\w.][\w./@-]*(?=[#)"])')
# An address on the network that a browser loads without a click, such as that of a picture, a script or a font.
REMOTE = re.compile(r'''<(?!a\s)\w+\s(?:[^>]*?\s)?(?:href|src)=["']?((?:\w+:)?//[^\s"'>]*)''')
INLINE_TAG = re.compile(r'</?(a|b|code|em|i|span|strong|var)\b[^>]*>')
log = logging.getLogger('mkdocs.plugins.pleiad')
pages: list[Any] = []


def resolve(page: str, link: str) -> str | None:
    """The file or folder of the tree that a page's link opens, or None if there is none."""
    path = os.path.relpath((ROOT / page).parent.joinpath(link).resolve(), ROOT)
    if (readme := os.path.normpath(f'{path}/README.md')) in SOURCES:
        return readme
    return path if path in SOURCES or path in FOLDERS else None


def names_in(folder: Path) -> list[str]:
    return sorted(name for name in os.listdir(folder) if str((folder / name).relative_to(ROOT)) in SOURCES | FOLDERS)


def is_stray(file: str) -> bool:
    """Whether a file that MkDocs has found is in the project's theme, but is none of the sources."""
    path = Path(os.path.abspath(file))
    return ROOT / 'packaging/site/theme' in path.parents and str(path.relative_to(ROOT)) not in SOURCES


def linked(page: str, text: str) -> list[str]:
    return [path for link in LINK.findall(text) if (path := resolve(page, link))]


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding='utf-8')


def page_name(path: str) -> str:
    """The name under which MkDocs knows a file or folder of the tree. It renders only names that end with .md."""
    return path if path.endswith(('.md', *PICTURES)) else path + '.md'


def manual_pages() -> list[Path]:
    found = [ROOT / path for path in SOURCES if re.fullmatch(rf'{MANUAL_PAGES}/.*\.[1-8]', path)]
    return sorted(found, key=lambda page: (page.suffix, page.stem))


def manual_sources() -> list[str]:
    """Leaves out the links that give a page further names."""
    return [str(page.relative_to(ROOT)) for page in manual_pages() if not page.is_symlink()]


def manual_title(page: Path) -> str:
    return f'{page.stem}({page.suffix[1:]})'


def entries(index: str, text: str, listed: set[str], within: str = '') -> Iterator[str]:
    """Yields the pages that this part of an index links to and that are not yet in `listed`, and adds them to it."""
    for path in linked(index, text):
        if path not in listed and path.endswith('.md') and path.startswith(within):
            listed.add(path)
            yield path


def navigation() -> list[Any]:
    """Each heading of the index is a section, and a page appears where the index first links to it."""
    listed = {HOME, INDEX}
    introduction, *parts = re.split(r'^## (.*)\n', read(INDEX), flags=re.M)
    first = list(entries(INDEX, introduction, listed))
    sections = {title: list(entries(INDEX, text, listed)) for title, text in zip(parts[::2], parts[1::2])}

    def with_folder(path: str) -> Any:
        """The README.md of a folder in docs/ is the index of that folder's other pages."""
        if not re.fullmatch(r'docs/.+/README\.md', path):
            return path
        others = entries(path, read(path), listed, within=path.removesuffix('README.md'))
        return {read(path).partition('\n')[0].removeprefix('# '): [{'Contents': path}, *others]}

    by_reader = [{title: [with_folder(path) for path in paths]} for title, paths in sections.items() if paths]
    for path in sorted({page for page in SOURCES if re.fullmatch(r'docs/.*\.md', page)} - listed):
        log.warning(f'{path} is missing from the navigation; link to it from {INDEX}')
    manual = [{'Contents': page_name(MANUAL_PAGES)}, *map(page_name, manual_sources())]
    return [{'Overview': HOME}, {'Contents': INDEX}, *first, *by_reader, {'Manual pages': manual}]


def on_config(config: Any) -> None:
    logging.getLogger('mkdocs').setLevel(logging.WARNING)  # It would list each page that shows a source file.
    config.nav = navigation()
    config.theme.static_templates.clear()  # The page for errors and the sitemap need the site's address.


def on_files(files: Any, config: Any) -> Any:
    paths = [HOME, INDEX, MANUAL_PAGES, SEARCH, config.theme['logo'], *manual_sources()]
    for path in paths:  # The list grows until it contains everything that its pages link to.
        if path.endswith('.md') and path != SEARCH:
            paths += [new for new in dict.fromkeys(linked(path, read(path))) if new not in paths]
    theme = [file for file in files if not is_stray(file.abs_src_path)
             and not file.abs_src_path.startswith(config.docs_dir) and not UNUSED_THEME_FILES.search(file.src_uri)]
    return Files(theme + [File(page_name(path), str(ROOT), config.site_dir, False) for path in paths])


def list_of_manual_pages() -> str:
    rows = [f'| [{manual_title(page)}](man/{page.resolve().name}.md) | {description} |' for page in manual_pages()
            for description in re.findall(r'^\.Nd (.*)', page.read_text(encoding='utf-8'), re.M)]
    return '\n'.join(['# Manual pages', '', '| Page | Subject |', '|---|---|', *rows])


def from_github(text: str) -> str:
    """Rewrites the two things that MkDocs's Markdown reads differently from GitHub's: lists, and bars in tables."""
    def rewrite(match: re.Match[str]) -> str:
        if match['row']:  # MkDocs would show the backslash of an escaped bar in a code span.
            return re.sub(r'`.*?`', lambda span: span[0].replace(r'\|', '|'), match[0])
        if match['indented']:  # The rest of an item needs four spaces, and a blank line after a further paragraph.
            has_paragraphs = '\n\n' in match[0] or text.endswith('\n\n', 0, match.start())
            return textwrap.indent(match[0], '  ') + ('\n' if has_paragraphs else '')
        return match[0]

    return re.sub(r'^```(?s:.*?)^```|(?P<row>^\|.*)|(?P<indented>^ {2,3}\S.*\n(?:\n? +.*\n)*)', rewrite, text,
                  flags=re.M)


def on_page_read_source(page: Any, config: Any) -> str:
    name: str = page.file.src_uri
    path = name.removesuffix('.md')

    def to_page(link: re.Match[str]) -> str:
        target = resolve(name, link[0])
        return os.path.relpath(page_name(target), os.path.dirname(name) or '.') if target else link[0]

    if name == SEARCH:
        return '---\ntemplate: results.html\n---\n# Search'
    if name in SOURCES:
        return from_github(LINK.sub(to_page, read(name)))
    if path == MANUAL_PAGES:
        return list_of_manual_pages()
    if os.path.dirname(path) == MANUAL_PAGES:
        return '# ' + manual_title(Path(path))
    return '# ' + path.replace('_', r'\_')


def with_mandoc(page: Any, source: Path) -> str:
    """The HTML of a manual page. Its headings move one level down, and become the page's table of contents."""
    text = subprocess.run(['mandoc', '-Thtml', '-Ofragment,man=%N.%S', source], check=True, stdout=subprocess.PIPE,
                          encoding='utf-8').stdout
    contents: list[dict[str, Any]] = []

    def heading(match: re.Match[str]) -> str:
        level, anchor, title = int(match[1]) + 1, match[2], ' '.join(re.sub(r'<.*?>', '', match[3]).split())
        title = title.capitalize() if title.isupper() else title
        siblings = contents if level == 2 else contents[-1]['children']
        siblings.append({'level': level, 'id': anchor, 'name': title, 'children': []})
        return f'<h{level} id="{anchor}">{title}<a class="headerlink" href="#{anchor}">#</a></h{level}>'

    def reference(match: re.Match[str]) -> str:
        if 'pleiad' not in match[1]:  # The site lacks the pages of other projects.
            return match[2]
        return f'<a href="{(source.parent / match[1]).resolve().name}.html">{match[2]}</a>'

    text = re.sub(r'<table class="(head|foot)">.*?</table>', '', text, flags=re.S)
    text = re.sub(r'<h([12]) class="S[hs]" id="(.*?)">(.*?)</h\1>', heading, text, flags=re.S)
    text = re.sub(r'<a class="Xr" href="(.*?)">(.*?)</a>', reference, text, flags=re.S)
    text = re.sub(r'(<code class="Fl">[^<]*</code>)\s+(?=<var)', r'\1&nbsp;', text)  # An option keeps its argument.
    text = text.replace('<table class="Bl-column">', '<table>')  # The theme styles only tables without a class.
    page.toc = get_toc([{'level': 1, 'id': page.toc.items[0].id, 'name': page.title, 'children': contents}])
    return text


def on_page_content(content: str, page: Any, config: Any, files: Any) -> str:
    pages.append(page)
    source = ROOT / page.file.src_uri.removesuffix('.md')
    if page.file.src_uri in (SEARCH, page_name(MANUAL_PAGES)) or page.file.src_uri in SOURCES:
        return content
    if source.parent == ROOT / MANUAL_PAGES:
        return content + with_mandoc(page, source)
    shown = '\n'.join(names_in(source)) if source.is_dir() else source.read_text(encoding='utf-8')
    return f'{content}<pre><code>{html.escape(shown)}</code></pre>'


def check_links(site: Path) -> None:
    anchors = {site / page.file.dest_uri: set(re.findall(r'\sid="(.*?)"', page.content)) for page in pages}
    for page in pages:
        here, name = site / page.file.dest_uri, page.file.src_uri
        for link in REMOTE.findall(here.read_text(encoding='utf-8')):
            log.warning(f'{name} loads {link}, but the site must work offline; put that file into the source tree')
        for link in re.findall(r'<(?:a|img)\s(?:[^>]*?\s)?(?:href|src)="(.*?)"', page.content):
            if re.match(r'\w+:', link):
                continue
            path, _, anchor = unquote(link).partition('#')
            target = Path(os.path.normpath(here.parent / path)) if path else here
            if site not in target.parents or not target.is_file():
                log.warning(f'{name} links to {link}, which does not exist or which git does not track')
            elif anchor and anchor not in anchors.get(target, ()):
                log.warning(f'{name} links to {link}, but that page has no such anchor')


def on_post_build(config: Any) -> None:
    site = Path(config.site_dir)
    check_links(site)
    index = SearchIndex(indexing='full', prebuild_index=False)
    for page in pages:
        if page.parent or page.file.src_uri in SOURCES:  # The search leaves out the pages of source files.
            page.content = INLINE_TAG.sub('', page.content)  # The index would have a space for each.
            index.add_entry_from_context(page)
    # A page under file:// may load a script, but may not fetch JSON.
    (site / 'search-index.js').write_text(f'const searchIndex = {index.generate_search_index()};\n', encoding='utf-8')
