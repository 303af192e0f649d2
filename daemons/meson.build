# One folder a daemon.
subdir('simd')
subdir('common')
subdir('vaultd')
subdir('image')
if get_option('registry')
  subdir('registryd')
endif
if get_option('witness')
  subdir('witnessd')
endif
if get_option('agent')
  subdir('agent')
endif
