if get_option('luks')
  subdir('luks/plugin')
endif
if get_option('pkcs11')
  subdir('pkcs11')
endif
subdir('age')
