# Everything that is installed without being compiled. list-sources names each folder's files, so a new header,
# manual page, example or unit needs no line here, but only `git add` and `meson setup --reconfigure`.
source_root = meson.project_source_root()
list_sources = find_program('list-sources')
fs = import('fs')
data_dir = get_option('datadir') / 'pleiad'
doc_dir = get_option('datadir') / 'doc/pleiad'

# A file whose name contains one of these words is left out with its part.
left_out = []
foreach part, words : {'simulator': ['simd'], 'registry': ['registryd'], 'witness': ['witnessd'], 'agent': ['agent'],
                       'pkcs11': ['pkcs11'], 'locksmith': ['locksmith', 'keymakerd'], 'console': ['console']}
  left_out += get_option(part) ? [] : words
endforeach
listed = {}
foreach folder : ['docs/man', 'packaging/systemd', 'packaging/systemd/user', 'packaging/sysusers', 'packaging/tmpfiles']
  paths = []
  foreach path : run_command(list_sources, folder, check: true).stdout().strip().split('\n')
    wanted = fs.parent(path) == folder
    foreach word : left_out
      wanted = wanted and not path.contains(word)
    endforeach
    paths += wanted ? ['..' / path] : []
  endforeach
  listed += {folder.replace('packaging/', ''): paths}
endforeach

install_man(listed['docs/man'])
install_data(source_root / 'README.md', source_root / 'SECURITY.md', source_root / 'CHANGELOG.md',
  install_dir: doc_dir)

# install_subdir() would also take stray files, such as the private keys of a development folder.
trees = {'include/pleiad': get_option('includedir') / 'pleiad', 'docs': doc_dir / 'docs',
         'examples': data_dir / 'examples', 'packaging/gramine': data_dir / 'gramine',
         'packaging/prometheus': data_dir / 'prometheus',
         'packaging/systemd/pleiad-vaultd.service.d': data_dir / 'systemd'}
if get_option('agent')
  trees += {'packaging/systemd/pleiad-agent.service.d': data_dir / 'agent'}
endif
foreach folder, destination : trees
  foreach path : run_command(list_sources, folder, check: true).stdout().strip().split('\n')
    if not path.startswith('docs/man/') and path != 'examples/meson.build'
      install_data(source_root / path, rename: ('^' + path).replace('^' + folder + '/', ''),
        install_dir: destination)
    endif
  endforeach
endforeach

# The units name programs as the Debian packages install them; other prefixes are substituted.
relocate = ['sed', '-E',
            '-e', 's#/usr/bin/pleiad#' + get_option('prefix') / get_option('bindir') / 'pleiad#',
            '-e', 's#/usr/sbin/pleiad#' + get_option('prefix') / get_option('sbindir') / 'pleiad#', '@INPUT@']
foreach unit : listed['systemd']
  configure_file(input: unit, output: '@PLAINNAME@', command: relocate, capture: true,
    install_dir: get_option('systemd_dir') / 'system')
endforeach
foreach unit : listed['systemd/user'] # may have the name of a system unit
  name = unit.split('/')[-1]
  install_data(configure_file(input: unit, output: 'user-' + name, command: relocate, capture: true),
    rename: name, install_dir: 'lib/systemd/user')
endforeach
install_data(listed['sysusers'], install_dir: 'lib/sysusers.d')
install_data(listed['tmpfiles'], install_dir: 'lib/tmpfiles.d')
if get_option('luks')
  subdir('boot')
  subdir('stage')
endif
install_data('pleiad-service', 'pleiad-hold', install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')

# Completion is printed by the program that was just built.
if meson.can_run_host_binaries() and get_option('b_sanitize') == 'none' and not get_option('fuzz')
  foreach shell, place : {'bash': ['pleiad', 'bash-completion/completions'], 'zsh': ['_pleiad', 'zsh/site-functions']}
    custom_target('completion-' + shell, output: place[0], command: [pleiad, 'completion', shell], capture: true,
      install: true, install_dir: get_option('datadir') / place[1])
  endforeach
endif
