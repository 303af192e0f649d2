# Publishes the manual on GitHub Pages when somebody starts this workflow. In the repository's settings, the source of
# Pages must be "GitHub Actions". actionlint accepts this file, but it has not run on GitHub.
name: site

on: workflow_dispatch

permissions:
  contents: read

concurrency: site

jobs:
  render:
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: packaging/build-site
      - uses: actions/upload-pages-artifact@v3
        with:
          path: build/site

  publish:
    needs: render
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
