# packaging/build-site runs MkDocs with this file. It must work with the releases of MkDocs and Material in both
# Debian 12 and Debian 13. hooks.py chooses the pages, and takes the navigation from docs/README.md.
site_name: Pleiad
docs_dir: ../../docs
site_dir: ../../build/site
strict: true
use_directory_urls: false # A link to a folder opens no page under file://.
hooks: [hooks.py]
plugins: [] # theme/search.js replaces the theme's search, and says why.
theme:
  name: material
  custom_dir: theme
  font: false # The theme would load its fonts from Google.
  favicon: integrations/console/web/icon.svg
  logo: integrations/console/web/icon.svg
  features: [content.code.copy, navigation.footer]
extra:
  generator: false
extra_css: [site.css]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: '#'
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # GitHub's anchors
