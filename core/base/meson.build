lib_base = static_library('pl_base',
  'cbor.c', 'der.c', 'enc.c', 'err.c', 'json_jcs.c', 'json_member.c', 'json_pointer.c', 'json_reader.c', 'json_value.c',
  'json_writer.c', 'message.c', 'secret.c', 'span.c', 'time.c', 'utf8.c',
  include_directories: core_inc, c_args: hot_args)
