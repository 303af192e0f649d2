# libcurl is loaded by `collateral fetch` and `preview` alone, so only its headers are needed here.
collateral_tool_sources = files('amd.c', 'collateral.c', 'http.c', 'intel.c', 'preview.c', 'status.c', 'vault.c')
libcurl_headers = dependency('libcurl').partial_dependency(compile_args: true, includes: true)
