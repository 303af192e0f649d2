lib_key = static_library('pl_key', 'key.c', include_directories: core_inc)
# Apart from lib_key, so that libpleiad does not depend on libsecp256k1.
lib_key_types = static_library('pl_key_types', 'type.c', include_directories: core_inc)
