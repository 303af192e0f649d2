lib_api = static_library('pl_api', 'member.c', 'problem.c', 'read.c', 'table.c', 'write.c',
  include_directories: core_inc, link_with: lib_base)
