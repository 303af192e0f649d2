# Ours, the floor programs and the peers side by side; bench/run builds and runs them all. A peer that
# is not installed has a file that says so. Nothing here is installed.
gfshare = cc.find_library('gfshare', has_headers: 'libgfshare.h', required: false)
lib_bench = static_library('pl_bench', 'bench.c', include_directories: root_inc)
lib_kit = static_library('pl_bench_kit', 'kit.c', include_directories: root_inc)
bench_libs = [lib_kit, lib_bench] + core_libs
bench_deps = [client_sim_dep, net_dep, tee_sim_dep, trust_dep]
bench_programs = [
  executable('bench_shamir', 'shamir.c', gfshare.found() ? 'gfshare.c' : 'gfshare_absent.c',
    include_directories: root_inc, link_with: core_libs + [lib_bench, lib_platform],
    dependencies: crypto_deps + [gfshare]),
  executable('bench_policy', 'policy.c', '../tests/fixture/authenticator.c', '../tests/test.c',
    c_args: '-DPL_SOURCE_ROOT="."', # it reads no vectors, and its bytes do not tell where it was built
    include_directories: test_inc, link_with: bench_libs,
    dependencies: bench_deps + [libfido2]),
  executable('bench_log', 'log.c', include_directories: root_inc, link_with: lib_bench,
    dependencies: [store_dep] + crypto_deps),
]
# load: the load generator. floor: the least code that does the same work; beside ours in the same run
# it says what there is to reach.
foreach name, sources : {
  'load': ['load.c', 'caller.c'],
  'floor': ['floor.c', 'floor_parts.c', 'typed_bare.c'],
  'typed': ['typed.c', 'typed_bare.c', 'typed_day.c', 'typed_pkcs11.c', 'typed_sdk.c', 'typed_transit.c', 'caller.c'],
  'custody': ['custody.c'],
  'floor_cold': ['floor_cold.c', 'floor_parts.c'],
  'owners': ['owners.c'],
  'relay': ['relay.c'],
  'quote': ['quote.c'],
  'verifiers': ['verifiers.c', '../tools/attest/evidence_files.c'],
}
  bench_programs += executable('bench_' + name, sources, include_directories: root_inc,
    link_with: bench_libs, dependencies: bench_deps + [pkcs11_header])
endforeach
bench_programs += executable('bench_registry', 'registry.c', include_directories: root_inc,
  link_with: registryd_libs, dependencies: registryd_deps)
bench_programs += executable('bench_languages', 'languages.c', dependencies: [libpleiad_dep, threads])
bench_programs += executable('bench_vaultd', 'entry_count.c', include_directories: root_inc, link_whole: lib_vaultd,
  link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep], link_args: '-Wl,--wrap=pl_store_append')
bench_programs += shared_library('request_count', 'request_count.c', override_options: ['b_sanitize=none'],
  dependencies: nghttp2.partial_dependency(compile_args: true))
