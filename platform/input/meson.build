# Files and arguments as people bring them (input.h); a part of lib_platform.
input_sources = files('bech32.c', 'binary.c', 'damage.c', 'document.c', 'file.c', 'json.c', 'rewrite.c', 'text.c',
                      'mail.c', 'marks.c', 'nearest.c', 'token.c', 'values.c')
