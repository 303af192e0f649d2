# Compiled against the installed header and the shared library alone, and run by the tests.
example_recover = executable('example_recover', 'recover.c', dependencies: libpleiad_dep)
example_sign = executable('example_sign', 'sign.c', dependencies: libpleiad_dep)
example_vaults = executable('example_vaults', 'vaults.c', dependencies: [libpleiad_dep, jansson])
# The demo runs a changed copy of this one from another folder, so it is linked statically.
billing = executable('billing', 'billing.c', include_directories: '../include', dependencies: [client_sim_dep, jansson])
# Two builds of the upgrade guide's application.
example_shop_v1 = executable('shop-v1', 'shop.c', c_args: '-DSHOP_VERSION="1"', dependencies: libpleiad_dep)
example_shop_v2 = executable('shop-v2', 'shop.c', c_args: '-DSHOP_VERSION="2"', dependencies: libpleiad_dep)
subdir('notes')
