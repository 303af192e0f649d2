# The agent's protocols. Its command line and main() are in tools/agent/.
agent_deps = [jansson, openssl, threads, dependency('libmicrohttpd', version: '>=0.9.73'), dependency('gnutls'),
  nghttp2, dependency('libprotobuf-c')]
lib_agent = static_library('pl_agent',
  'approvals.c', 'auth.c',
  'catalog.c', 'certificates.c', 'clients.c', 'error.c', 'faulty.c', 'fields.c', 'files.c', 'frames.c', 'health.c',
  'http.c', 'import.c', 'input.c', 'keys.c', 'kms.c', 'kv.c', 'kv_data.c', 'kv_json.c', 'kv_metadata.c', 'kv_secret.c',
  'kv_tidy.c', 'labels.c', 'logins.c', 'mounts.c', 'native.c', 'peers.c', 'run.c', 'session.c', 'sockets.c', 'ssh.c', 'tls.c',
  'transit.c', 'transit_backup.c', 'transit_cipher.c', 'transit_current.c', 'transit_keys.c', 'transit_request.c', 'transit_restore.c',
  'transit_settings.c', 'transit_tools.c', 'transit_use.c', 'turns.c',
  'kv_restore.c', 'transit_hmac.c',
  'membership.c', 'mount_paths.c', 'rules.c',
  'labels_file.c', 'new_keys.c', 'restrictions.c', 'session_keys.c',
  c_pch: pch / 'agent.h', include_directories: root_inc, dependencies: agent_deps)
agent_dep = declare_dependency(link_with: [lib_agent, lib_daemon, lib_key_types, lib_secp256k1], dependencies: agent_deps + [client_sim_dep])
