# The vault's core under a scheduler that is a seed: one vault and its clients (sim.h), and vaults that witness each other
# (fleet.h). PL_SIM gives the first seed and the number of seeds.
sims = {'sim': [['node.c', 'model.c'], []],
  'fleet': [['run.c', 'net.c', 'judge.c', 'quick.c'],
    ['-Wl,--wrap=pl_ed25519_sign', '-Wl,--wrap=pl_ed25519_verify']]}
foreach name, parts : sims
  test(name, executable('test_' + name, 'test_' + name + '.c', 'frames.c', 'seed.c', parts[0],
    c_args: optimised_args, include_directories: [test_inc, include_directories('../unit')], link_args: parts[1],
    link_with: [lib_test] + core_libs, dependencies: crypto_deps), suite: ['sim'],
    env: {'PL_SIM': full_size ? '1 10000' : '1 200'}, protocol: 'tap', timeout: 7200)
endforeach
