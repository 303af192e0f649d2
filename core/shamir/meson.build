lib_shamir = static_library('pl_shamir', 'combine.c', 'commitment.c', 'gf.c', 'pack.c', 'shamir.c', 'sharefile.c',
  include_directories: core_inc, c_args: hot_args)
