lib_ledger = static_library('pl_ledger', 'chained.c', 'entry.c', 'frame.c', 'note.c', 'pack.c',
  'receipt.c', 'root.c', 'rounds.c', 'snapshot.c', 'tile.c', 'tree.c', 'trust.c', 'witness.c',
  include_directories: core_inc, c_args: hot_args)
