# Two builds of one application, which therefore have different measurements.
example_notes_v1 = executable('notes-v1', 'notes.c', c_args: '-DNOTES_VERSION="1"',
  dependencies: libpleiad_dep)
example_notes_v2 = executable('notes-v2', 'notes.c', c_args: '-DNOTES_VERSION="2"',
  dependencies: libpleiad_dep)
example_consent = executable('consent', 'consent.c', dependencies: [libpleiad_dep, jansson])
