# A vault's directory: sealed root, log, snapshots; the log thread.
lib_store = static_library('pl_store',
  'archive.c', 'cursor.c', 'dir.c', 'generation.c', 'log.c', 'pack.c', 'read.c', 'replay.c', 'segment.c',
  'snapshot.c', 'spans.c', 'system.c', 'tree.c', 'verify.c',
  include_directories: root_inc, dependencies: [threads, platform_dep])
store_dep = declare_dependency(link_with: [lib_store, lib_ledger, lib_crypto, lib_base],
  dependencies: [threads, platform_dep])
