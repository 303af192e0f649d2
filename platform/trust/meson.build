# What a process believes about TEEs: roots, and collateral from a folder.
lib_trust = static_library('pl_trust', 'folder.c', 'forms.c', 'trust.c', include_directories: root_inc)
trust_dep = declare_dependency(link_with: [lib_trust, lib_platform])
