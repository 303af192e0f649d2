# The simulator; see README.md. Its system calls are written for x86-64.
# A scenario runs under it as test(NAME, simulator, args: simulated + [PROGRAM...], depends: simulator_parts + [...]).
can_simulate = host_machine.cpu_family() == 'x86_64' and get_option('b_sanitize') == 'none' and not get_option('fuzz')
simulator = find_program('env')
simulated = []
simulator_parts = []
if can_simulate
  # The library defines both names of each function, and none of them may be replaced by a header.
  simulator_args = ['-O2', '-U_FORTIFY_SOURCE', '-U_FILE_OFFSET_BITS']
  simulator = executable('simulate', 'simulate.c', 'namespaces.c', 'supervisor.c', 'schedule.c', 'held.c',
    c_args: simulator_args)
  simulator_parts = [simulator, shared_library('simulation',
    'baton.c', 'clock.c', 'dates.c', 'descriptors.c', 'disk.c', 'entropy.c', 'faults.c', 'held.c', 'labels.c',
    'messages.c', 'network.c', 'power.c', 'processes.c', 'schedule.c', 'start.c', 'terminals.c', 'threads.c',
    c_args: simulator_args, link_args: '-Wl,-Bsymbolic', dependencies: nghttp2.partial_dependency(compile_args: true))]
  simulated = ['--optional', '--bind', 'build=' + meson.project_build_root(), '--bind', 'main=' + meson.project_source_root()]
  test('simulator', find_program('test_simulator.py'), args: simulator, depends: simulator_parts, suite: 'plain',
    env: {'PYTHONDONTWRITEBYTECODE': '1'}, protocol: 'tap', timeout: 120)
endif
