tool_sources += files('asking.c', 'completion_bash.c', 'completion_names.c', 'container.c', 'data_grant.c', 'defaults.c', 'disk.c', 'each_change.c', 'each_key.c', 'each_request.c',
  'failures.c',
  'fetch.c', 'gnupg_home.c', 'joint.c', 'keys.c', 'launch.c', 'maintained.c', 'name.c',
  'pins.c', 'requests.c', 'retired.c', 'rivals.c', 'session.c', 'signer.c', 'tracked.c', 'tracking.c')
# Files and arguments as people bring them, and output that fits their terminal.
# Every program with args.c and output.c needs the first.
tool_input_parts = files('attachment.c', 'blame.c', 'damage.c', 'mistyped.c', 'screen.c', 'table.c', 'value.c')
tool_input_sources = files('passphrase.c', 'read.c')
tool_sources += tool_input_parts + tool_input_sources
