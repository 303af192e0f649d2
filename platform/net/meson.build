lib_net = static_library('pl_net', 'calls.c', 'client.c', 'conn.c', 'h1.c', 'h2.c', 'listen.c', 'lookup.c', 'message.c', 'peers.c', 'pool.c', 'quiet.c', 'stream.c', 'server.c', 'slots.c', 'wire.c', 'worker.c',
  include_directories: root_inc, dependencies: [nghttp2, threads])
net_dep = declare_dependency(link_with: [lib_net, lib_tls], dependencies: [nghttp2, libssl, openssl, threads])
