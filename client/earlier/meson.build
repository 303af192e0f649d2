# What only teams and KV secrets of earlier releases need.
client_sources += files('advice.c', 'gate.c', 'kv_mounts.c', 'kv_values.c', 'unrecorded.c', 'upgrade.c')
