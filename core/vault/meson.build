lib_vault = static_library('pl_vault',
  'application.c', 'policy_voucher.c', 'reserved.c', 'retired.c', 'signer.c', 'auditable.c', 'data_owner.c', 'maintainer.c',
  'backup.c', 'boot.c', 'change.c', 'code.c', 'commit.c', 'cosign.c', 'finish.c', 'history.c', 'holders.c', 'keys.c', 'lapse.c', 'list.c', 'map.c', 'number.c',
  'kv_freeze.c', 'kv_key.c', 'order.c', 'prepare.c', 'quota.c', 'record.c', 'refused.c', 'register.c', 'register_caller.c', 'register_state.c', 'reissue.c', 'replay.c', 'team.c', 'route.c', 'snapshot.c', 'source.c', 'staged.c', 'state.c', 'survivor.c',
  'token.c', 'turn.c', 'unlock.c', 'update.c', 'versions.c', 'wait.c',
  'ops/agree.c', 'ops/create.c', 'ops/derive.c', 'ops/further.c', 'ops/import.c', 'ops/mac.c', 'ops/random.c', 'ops/sign.c', 'ops/ticket.c', 'ops/use.c',
  'ops/confirm.c', 'ops/parcel.c', 'ops/receive.c', 'ops/replicas.c', 'ops/transfer.c', 'ops/wrap.c',
  'collateral.c', 'guarded.c', 'guarded_proofs.c', 'guarded_votes.c',
  'member/ceremony.c', 'member/certify.c', 'member/channel.c', 'member/commit.c', 'member/epochs.c', 'member/frozen.c',
  'member/member.c',
  'generation.c', 'lines.c', 'member/open.c', 'member/signers.c', 'member/rounds.c', 'member/rsa.c', 'member/shares.c', 'member/subkeys.c', 'member/uses.c',
  'backup_changes.c', 'backup_contents.c', 'backup_rehearse.c',
  'backup_pages.c', 'backup_receipt.c', 'backup_restore.c', 'holdings.c', 'holds.c', 'holds_decide.c', 'holds_share.c', 'register_pin.c',
  'rebuild/cards.c', 'rebuild/masks.c', 'rebuild/offers.c', 'rebuild/steps.c', 'rebuild/target.c',
  c_pch: pch / 'core.h', include_directories: core_inc)
# What libpleiad needs to check a vault's description of a log entry, and the hash table.
vault_entry_objects = lib_vault.extract_objects('change.c', 'code.c', 'guarded_votes.c', 'history.c', 'map.c', 'register_caller.c', 'source.c')
