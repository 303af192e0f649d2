age_plugin = executable('age-plugin-pleiad', 'plugin.c', include_directories: root_inc, dependencies: client_sim_dep,
  install: true)
