# What a process believes about TEEs: roots, and collateral from a folder.
lib_trust = static_library('pl_trust', 'bundle.c', 'dates.c', 'folder.c', 'forms.c', 'items.c', 'revocations.c', 'root_files.c',
  'served.c', 'trust.c',
  include_directories: root_inc,
  link_with: lib_platform)
trust_dep = declare_dependency(link_with: [lib_trust, lib_platform])
