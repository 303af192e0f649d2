# The agent's protocols. Its command line and main() are in tools/agent/.
agent_deps = [jansson, openssl, threads, dependency('libmicrohttpd', version: '>=0.9.73'), dependency('gnutls'),
  nghttp2, dependency('libprotobuf-c')]
lib_agent = static_library('pl_agent',
  'auth/auth.c', 'auth/logins.c', 'auth/peers.c', 'clients/clients.c', 'clients/error.c', 'clients/mount_paths.c',
  'clients/rights.c', 'clients/rules.c', 'clients/tls.c', 'http/fields.c', 'http/json.c', 'http/response.c',
  'keys/approvals.c', 'keys/catalog.c', 'keys/certificates.c', 'keys/faulty.c', 'keys/files.c', 'keys/fitness.c',
  'keys/import.c', 'keys/input.c', 'keys/keys.c', 'keys/labels_file.c', 'keys/membership.c', 'keys/restrictions.c',
  'keys/session.c', 'keys/turns.c', 'kms/kms.c', 'kv/data.c', 'kv/json.c', 'kv/kv.c', 'kv/metadata.c', 'kv/restore.c',
  'kv/secret.c', 'kv/tidy.c', 'native/labels.c', 'native/native.c', 'native/new_keys.c', 'native/session_keys.c',
  'server/dispatch.c', 'server/frames.c', 'server/health.c', 'server/http.c', 'server/metrics.c',
  'server/mounts.c', 'server/routes.c', 'server/run.c',
  'server/sockets.c', 'ssh/ssh.c', 'transit/backup.c', 'transit/cipher.c', 'transit/current.c', 'transit/hmac.c',
  'transit/keys.c', 'transit/public.c', 'transit/request.c', 'transit/restore.c', 'transit/settings.c',
  'transit/tools.c', 'transit/use.c',
  c_pch: pch / 'agent.h', include_directories: root_inc, dependencies: agent_deps)
agent_dep = declare_dependency(link_with: [lib_agent, lib_daemon, lib_key_types, lib_secp256k1], dependencies: agent_deps + [client_sim_dep])
