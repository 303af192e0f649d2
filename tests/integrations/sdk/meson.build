# include/pleiad/sdk.h, its bindings, and the simulator's measurement of interpreters. The suite sdk of
# ci/suites.tsv runs the stories in Go and Rust. An interpreter cannot load a library that has sanitizers.
sdk_programs = reference_programs + [libpleiad_sim]
if get_option('b_sanitize') == 'none'
  foreach name, run : {
    'sdk_declarations': ['declarations.py'],
    'sdk_interface': ['interface.py'],
    'sdk_interpreters': ['interpreters.py'],
    'sdk_python': ['story.py', ['python', 'Story']],
  }
    test(name, find_program(run[0]), args: [meson.project_build_root()] + run.get(1, []), env: reference_env,
      depends: sdk_programs + (name == 'sdk_interface' ? [libpleiad] : []),
      suite: ['e2e', 'plain'] + (name in ['sdk_declarations', 'sdk_interface'] ? ['manual'] : []),
      protocol: 'tap', timeout: 300)
  endforeach
endif
