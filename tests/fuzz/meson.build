agent_doubles = [
  'agent_call', 'agent_catalog_check_unused', 'agent_catalog_find', 'agent_file_write', 'agent_is_healthy',
  'agent_key_caveat',
  'agent_key_create', 'agent_key_delete', 'agent_key_get', 'agent_key_get_unchecked', 'agent_key_identity',
  'agent_key_import', 'agent_session_get', 'agent_session_note', 'pl_event', 'pl_file_read', 'pl_hsm_describe',
  'pl_hsm_key_catch_up',
  'pl_hsm_folder_new_key', 'pl_hsm_key_close', 'pl_hsm_public_key', 'pl_hsm_rotate', 'pl_hsm_start', 'pl_hsm_sync',
  'pl_guarded_read',
  'pl_kv_list', 'pl_register_close', 'pl_register_open', 'pl_register_read', 'pl_register_swap', 'pl_seal',
  'pl_sealed_discard', 'pl_unseal']
lib_relay = static_library('pl_relay', '../threshold/guards/relay.c', '../threshold/guards/vaults.c', c_args: test_args,
  include_directories: test_inc)
# Each is fuzz_<name>.c with seeds in corpus/<name>/; see fuzz.h. What some need beside the core:
fuzz_more = {
  'request': {'libs': [lib_relay], 'wraps': ['pl_hpke_open', 'pl_rsa_generate'], 'any_signature': true},
  'rebuild': {'wraps': ['pl_import_unseal', 'pl_policy_text', 'pl_voucher_verify']},
  'ceremony': {'libs': [lib_relay], 'wraps': ['world_call'], 'any_signature': true},
  'agent_server': {'deps': [agent_dep], 'sources': 'agent_doubles.c', 'wraps': agent_doubles + ['poll', 'pthread_create']},
  'desk': {'deps': [client_sim_dep, locksmith_dep], 'any_signature': true,
           'wraps': ['pl_file_read', 'pl_gcm_open', 'pl_offline_vault_verify']},
  'settings': {'libs': [lib_daemon], 'deps': [client_sim_dep], 'sources': '../../integrations/luks/plugin/settings.c',
               'wraps': ['fopen64', 'pl_file_read', 'pl_gcm_open', 'setenv']},
  'local_peers': {'deps': [client_sim_dep], 'wraps': ['access', 'connect', 'pl_hsm_open', 'pl_tee_ioctl']},
  'listeners': {'libs': [lib_witnessd] + vaultd_libs, 'deps': vaultd_deps + [tee_hardware_dep, tss_headers],
                'wraps': ['pl_file_read', 'pl_tss_open'], 'any_signature': true},
  'web': {'libs': [lib_console], 'deps': [console_dep, agent_dep, dependency('libcurl')],
          'wraps': ['MHD_get_connection_info', 'MHD_get_connection_values', 'MHD_lookup_connection_value',
                    'MHD_queue_response', 'MHD_start_daemon', 'console_now', 'handle_take', 'overview_show',
                    'pl_approval_close', 'pl_approval_open', 'pl_clock_wall', 'pl_entropy', 'pl_event',
                    'pl_event_error', 'pl_hsm_folder_find', 'pl_input_read_token', 'pl_library_load', 'record_list',
                    'record_read', 'record_remove', 'record_write', 'request_key_known', 'request_summary',
                    'transit_after_response', 'transit_respond', 'vaults_down']},
  'servers': {'libs': [lib_registryd, lib_witnessd] + vaultd_libs, 'any_signature': true,
              'deps': vaultd_deps + store_deps + [tee_hardware_dep],
              'wraps': ['curl_easy_cleanup', 'curl_easy_getinfo', 'curl_easy_init', 'curl_easy_perform',
                        'curl_easy_setopt', 'pl_answer', 'pl_clock_wall', 'pl_conn_budget', 'pl_conn_id_of',
                        'pl_conn_user', 'pl_conn_worker', 'pl_event', 'pl_event_error', 'pl_file_read',
                        'pl_worker_arg', 'pl_worker_crypto', 'poll']},
  'devices': {'libs': [lib_trust], 'deps': [tee_hardware_dep, tss_headers, dependency('tss2-mu')],
              'sources': ['silent_tool.c', '../../tools/attest/roots.c', '../../tools/image/endorsement.c',
                          '../../tools/tee/tpm_ca.c'],
              'wraps': ['access', 'mkdir', 'pl_file_read', 'pl_tee_ioctl', 'pl_tee_setting', 'pl_tee_write',
                        'pl_tsm_available', 'pl_tss_open', 'rmdir']},
  'pkcs11': {'deps': [pkcs11_header, threads], 'objects': pkcs11_module.extract_all_objects(recursive: false),
             'wraps': ['connect', 'recv', 'send']},
  'tool_files': {'deps': [client_sim_dep], 'objects': pleiad.extract_objects(pe_sources),
                 'sources': ['absent_tool.c', 'folder_readers.c', 'silent_tool.c', '../../tools/args.c',
                             '../../tools/audit/positions.c', '../../tools/boot/firmware.c', '../../tools/boot/images.c',
                             '../../tools/boot/opened.c', '../../tools/boot/stack.c', '../../tools/dev/members.c',
                             '../../tools/dev/tees.c', '../../tools/input/value.c', '../../tools/share/text.c'],
                 'wraps': ['fdopen', 'pl_file_read', 'pl_input_read_bytes', 'posix_spawnp',
                           'realpath']},
  'documents': {'deps': [client_sim_dep, pkcs11_header, libcurl_headers], 'any_signature': true,
                'sources': ['readers/absent.c', 'readers/keys.c', 'readers/texts.c'],
                'wraps': ['fopen64', 'mkostemp64', 'pl_token_find']},
  'host': {'deps': [client_sim_dep],
           'sources': ['readers/absent.c', 'readers/cmdline.c', 'readers/launch.c', 'readers/processes.c',
                       'silent_tool.c', '../../daemons/simd/measure.c', '../../tools/boot/mapper.c',
                       '../../tools/boot/opened.c', '../../tools/boot/stack.c'],
           'wraps': ['__realpath_chk', 'fopen64', 'fstat64', 'glob64', 'globfree64', 'ioctl', 'open64', 'openat64',
                     'pidfd_open', 'pl_admin_stage', 'pl_file_read', 'pl_sim_call', 'prctl', 'realpath', 'stat64',
                     'statfs64']},
  'options': {'libs': [lib_daemon], 'deps': [client_sim_dep, locksmith_dep, dependency('libmicrohttpd')],
              'sources': ['readers/absent.c', 'readers/commands.c', 'readers/daemons.c', 'readers/dev_up.c',
                          'readers/pages.c', 'readers/policies.c', 'readers/vaults.c', 'silent_tool.c',
                          '../../integrations/locksmith/locksmithd/keys.c', '../../tools/constellation/tcb.c',
                          '../../tools/dev/members.c'],
              'wraps': ['__realpath_chk', 'getaddrinfo', 'getpwnam', 'pl_client_new', 'pl_file_write', 'pl_link_open',
                        'pl_tls_ctx_new', 'realpath']},
  'json': {'deps': [jansson]},
  'jcs': {'deps': [jansson]},
  'h1': {'deps': [net_dep]},
  'h2': {'deps': [net_dep]},
  'image': {'deps': [platform_dep],
            'sources': ['../../daemons/image/helpers/lease.c', '../../daemons/image/helpers/response.c']},
  'input': {'deps': [platform_dep]},
  'key_file': {'deps': [client_sim_dep]},
  'vault_list': {'deps': [client_sim_dep], 'any_signature': true},
  'roster': {'deps': [client_sim_dep], 'wraps': ['pl_file_read'], 'any_signature': true},
  'record': {'deps': [client_sim_dep]},
  'pe': {'deps': [platform_dep], 'sources': 'silent_tool.c', 'objects': pleiad.extract_objects(pe_sources)},
  'grub': {'deps': [platform_dep], 'sources': 'silent_tool.c', 'objects': pleiad.extract_objects(pe_sources, grub_sources),
           'wraps': ['pl_input_read_bytes']},
  'lukstab': {'deps': [platform_dep], 'sources': 'silent_tool.c', 'objects': pleiad.extract_objects(lukstab_sources)},
  'manage': {'deps': [client_sim_dep]},
  'sshsig': {'deps': [client_sim_dep]},
  'client_text': {'deps': [client_sim_dep, pkcs11_header]},
  'anchor': {'deps': [client_sim_dep]},
  'public_key': {'deps': [client_sim_dep]},
  'descriptor': {'deps': [client_sim_dep], 'any_signature': true},
  'journal': {'deps': [client_sim_dep], 'wraps': ['pl_file_read']},
  'luks': {'deps': luks_headers + [client_sim_dep], 'wraps': ['pl_cryptsetup']},
  'logins': {'deps': [client_sim_dep], 'wraps': ['pl_http_get', 'time'], 'any_signature': true},
  'agent_messages': {'deps': [agent_dep]},
  'agent_transit': {'deps': [agent_dep]},
  'move': {'deps': [agent_dep], 'sources': '../../tools/move/answer.c'},
  'locksmith_bundle': {'deps': [locksmith_dep]},
  'locksmith_pgp': {'deps': [locksmith_dep]},
  'locksmith_text': {'deps': [locksmith_dep]},
  'locksmith_wire': {'deps': [locksmith_dep]},
  'sim': {'libs': [lib_sim, lib_platform]},
  'registry': {'libs': [lib_registryd, lib_daemon, lib_trust], 'deps': registryd_deps},
  'evidence': {'libs': [lib_fixture, lib_platform], 'any_signature': true},
  'nitro': {'libs': [lib_fixture, lib_platform], 'any_signature': true},
  'snp': {'libs': [lib_fixture, lib_platform], 'any_signature': true},
  'tpm': {'libs': [lib_fixture, lib_platform], 'any_signature': true},
  'proof': {'libs': [lib_trust], 'deps': [platform_dep], 'wraps': ['pl_clock_about', 'pl_file_read'], 'any_signature': true,
            'sources': ['silent_tool.c', '../../tools/attest/roots.c', '../../tools/image/provider.c']},
  'runtime': {'libs': [lib_trust]},
  'approval': {'deps': [client_sim_dep], 'any_signature': true},
  'config': {'any_signature': true},
  'parts': {'any_signature': true},
  'jwt': {'any_signature': true},
  'note': {'any_signature': true},
  'receipt': {'any_signature': true},
  'witness': {'any_signature': true},
  'backup': {'any_signature': true},
  'carrier': {'any_signature': true},
  'state': {'any_signature': true},
  'statement': {'any_signature': true},
  'entry': {'any_signature': true},
  'issued': {'any_signature': true},
  'ratls': {'any_signature': true},
  'cose': {'deps': [libcbor]},
  'webauthn': {'deps': [jansson], 'any_signature': true},
}
fuzz_targets = ['eventlog', 'nitro', 'ovmf', 'proof', 'snp', 'tpm',
  'agent_messages', 'agent_transit', 'backup', 'client_text', 'lukstab', 'public_key', 'sshsig',
  'logins', 'move', 'rsa_parts', 'subkeys', 'threshold',
  'agent_server', 'ceremony', 'desk', 'listeners', 'local_peers', 'request', 'settings',
  'devices', 'pkcs11', 'servers', 'tool_files', 'web',
  'documents', 'host', 'manage', 'options',
  'grub', 'h1', 'image', 'input', 'key_file', 'parcel', 'parts', 'pe', 'rebuild', 'record', 'roster', 'vault_list',
  'locksmith_bundle', 'locksmith_pgp', 'locksmith_text', 'locksmith_wire',
  'anchor', 'api', 'approval', 'carrier', 'cert', 'config', 'cose', 'crl', 'descriptor', 'entry', 'evidence',
  'frame', 'h2', 'issued', 'issuers', 'jcs', 'journal', 'json', 'jwt', 'key_material', 'luks', 'note', 'pack', 'policy', 'qe_identity',
  'quote', 'ratls', 'receipt', 'registry', 'root', 'runtime', 'share', 'sim', 'snapshot', 'state', 'statement', 'tcb_info', 'webauthn',
  'witness']
# Each check runs only the seeds of these, and the long tier runs the altered copies: those of `slowest_targets` without
# sanitizers.
slowest_targets = ['ceremony', 'request']
slow_targets = slowest_targets + ['agent_server', 'descriptor', 'desk', 'devices', 'evidence', 'logins', 'pkcs11',
  'proof', 'rsa_parts', 'state', 'web']
lib_replay = static_library('pl_replay', 'replay.c', include_directories: test_inc) # in place of libFuzzer
foreach name : fuzz_targets
  more = fuzz_more.get(name, {})
  wraps = more.get('wraps', [])
  if more.get('any_signature', false)
    wraps += ['pl_pub_verify', 'pl_p256_verify', 'pl_spki_verify', 'pl_ed25519_verify']
  endif
  links = []
  foreach wrap : wraps
    links += '-Wl,--wrap=' + wrap
  endforeach
  exe = executable('fuzz_' + name, 'fuzz_' + name + '.c', more.get('sources', []), objects: more.get('objects', []),
    c_args: optimised_args, include_directories: test_inc,
    link_with: [get_option('fuzz') ? [] : lib_replay, more.get('libs', []), lib_test, lib_client, core_libs],
    link_args: links + (get_option('fuzz') ? ['-fsanitize=fuzzer'] : []), dependencies: more.get('deps', []) + crypto_deps)
  seeds = meson.current_source_dir() / 'corpus' / name
  if get_option('fuzz')
    test('fuzz_' + name, exe, suite: 'fuzz', args: ['-runs=0', seeds])
  elif name in slow_targets
    test('fuzz_' + name, exe, suite: ['fuzz', 'long', name in slowest_targets ? 'plain' : 'sweep'], protocol: 'tap',
      args: seeds, timeout: 120)
    test('fuzz_' + name + '_seeds', exe, suite: 'fuzz', protocol: 'tap', args: [seeds, 'seeds'])
  else
    test('fuzz_' + name, exe, suite: 'fuzz', protocol: 'tap', args: seeds)
  endif
endforeach
