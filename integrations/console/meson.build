# The console's server. Its command line and main() are in tools/console/.
console_web = files('web/index.html', 'web/style.css', 'web/icon.svg', 'web/api.js', 'web/audit.js',
  'web/builds.js', 'web/change.js', 'web/consent.js', 'web/dom.js', 'web/grants.js', 'web/inbox.js', 'web/key.js', 'web/main.js',
  'web/overview.js', 'web/people.js',
  'web/request.js', 'web/status.js', 'web/summary.js', 'web/team.js', 'web/trouble.js', 'web/upgrades.js', 'web/waiting.js',
  'web/webauthn.js', 'web/words.js')
console_assets = custom_target('console_assets', input: console_web, output: 'assets.c',
  command: [find_program('python3'), files('embed.py'), '@OUTPUT@', '@INPUT@'])
console_deps = [jansson, openssl, threads, dependency('libmicrohttpd', version: '>=0.9.73'),
  dependency('libqrencode')]
lib_console = static_library('pl_console', console_assets,
  'asking.c', 'audit.c', 'builds.c', 'discarded.c', 'suspensions.c', 'tracked.c',
  'access.c', 'changes.c', 'check.c', 'consent.c', 'expiries.c', 'grants.c', 'handles.c', 'http.c', 'inbox.c', 'keys.c', 'later.c', 'listen.c',
  'obstacles.c', 'overview.c', 'owners.c', 'passkeys.c', 'plans.c', 'policies.c', 'requests.c', 'review.c', 'roster.c',
  'run.c', 'state.c', 'summary.c', 'team.c', 'unfinished.c', 'util.c', 'waiting.c',
  c_pch: pch / 'programs.h', include_directories: root_inc, dependencies: console_deps)
console_dep = declare_dependency(link_with: [lib_console, lib_daemon], dependencies: console_deps + [client_sim_dep])
if get_option('locksmith') # for custodians' signatures; roster.c refers to the function weakly
  console_dep = declare_dependency(link_args: '-Wl,--undefined=pl_ls_custodian_verify',
    dependencies: [console_dep, locksmith_dep])
endif
