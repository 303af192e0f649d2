# Every kind of thing with every kind of event, on the reference deployment. CONTRIBUTING.md describes it.
lifetime_programs = reference_programs + [enrold, kill_at, kill_at_message, compat_preload]
alias_target('lifetime', lifetime_programs)
foreach name, run : {
  'lifetime': [['--seeds', '1', '1'], []],
  'lifetime_unrepaired': [['create:kv-secret', 'create:disk', 'reshare:disk:omitted', 'replace:disk:omitted',
                           'replace:disk:omitted', 'replace:disk:omitted'], ['long']],
  'lifetime_keepsakes': [['create:split-secret:cy', 'leave:split-secret:cy', 'create:replicated-key:ben',
                          'create:transit-key', 'create:disk'], ['long']],
  'lifetime_secrets': [['create:kv-secret', 'replace:kv-secret', 'replace:kv-secret', 'use:kv-secret',
                        'replace:kv-secret', 'replace:kv-secret', 'backup:kv-secret', 'use:kv-secret',
                        'lose-all:kv-secret:omitted', 'restore:kv-secret', 'use:kv-secret'], ['long']],
  'lifetime_shares': [['create:split-secret:cy', 'create:disk', 'lose:disk:ann', 'replace:disk:ben',
                       'freeze:split-secret', 'lose-two:disk:ann', 'unfreeze:split-secret', 'lose:disk:ben:omitted',
                       'repair:disk:ben:killed', 'lose-all:disk', 'restore:disk', 'lose:disk:ann:concurrent',
                       'promote:disk', 'lose:disk:ben', 'retire:disk', 'delete:split-secret'], ['long']],
  'lifetime_threshold': [['create:threshold-signer', 'create:threshold-cipher', 'create:threshold-agreer',
                          'create:threshold-rsa', 'backup:threshold-signer', 'rotate:threshold-signer',
                          'rotate:threshold-cipher', 'lose-all:threshold-signer:omitted', 'restore:threshold-signer',
                          'rotate:threshold-signer', 'rotate:threshold-cipher', 'lose:threshold-signer:omitted',
                          'rotate:threshold-signer', 'rotate:threshold-cipher', 'repair:threshold-signer',
                          'rotate:threshold-agreer', 'rotate:threshold-rsa', 'rotate:threshold-signer',
                          'freeze:threshold-signer', 'lose:threshold-signer', 'unfreeze:threshold-signer',
                          'rotate:threshold-signer'], ['long']],
  'lifetime_providers': [['create:replicated-key', 'create:threshold-signer', 'rent:replicated-key',
                          'rent:threshold-signer:omitted', 'repair:threshold-signer', 'create:split-secret',
                          'rent:split-secret'], ['long']],
  'lifetime_maintainer': [['create:replicated-key', 'create:threshold-cipher:ben', 'create:split-secret:cy',
                           'create:disk', 'create:transit-key', 'create:kv-secret', 'lose-unattended:disk:killed',
                           'lose-unattended:replicated-key:concurrent', 'rotate:threshold-cipher', 'maintain:disk',
                           'lose-all:disk:omitted', 'restore:disk', 'lose-unattended:disk'], ['long']],
  'lifetime_pairs': [['--pairs'], ['long']],
  'lifetime_waiting': [['--waiting'], ['long']],
  'lifetime_seeds_a': [['--seeds', '101', '115'], ['long']],
  'lifetime_seeds_b': [['--seeds', '116', '130'], ['long']],
}
  test(name, find_program('lifetime.py'), args: ['--build', meson.project_build_root()] + run[0],
    depends: lifetime_programs, suite: ['e2e', 'plain'] + run[1], protocol: 'tap', timeout: 1800, priority: 1)
endforeach
