# Simulated hardware: what pleiad-simd and its callers share, and the back end with the table that
# names it. No production program links any of it (tests/simd/production.sh).
lib_sim = static_library('pl_sim', 'call.c', 'digest.c', include_directories: root_inc)
sim_dep = declare_dependency(link_with: [lib_sim, lib_platform])
lib_tee_table_sim = static_library('pl_tee_table_sim', 'backend.c', 'gramine.c', 'table.c',
  include_directories: root_inc)
tee_sim_dep = declare_dependency(link_with: [lib_tee_table_sim, lib_sim], dependencies: tee_dep)
