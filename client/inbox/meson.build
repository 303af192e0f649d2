# include/private/inbox.h. libqrencode is loaded on use, so only its headers are needed.
client_sources += files('http.c', 'inbox.c', 'missing.c', 'qr.c')
inbox_headers = dependency('libqrencode').partial_dependency(compile_args: true, includes: true)
