lib_vault = static_library('pl_vault', 'backup.c', 'boot.c', 'change.c', 'code.c', 'collateral.c', 'commit.c',
  'cosign.c', 'data_owner.c', 'finish.c', 'history.c', 'holders.c', 'keys.c', 'lapse.c', 'list.c', 'map.c', 'number.c',
  'order.c', 'prepare.c', 'quota.c', 'record.c', 'refused.c', 'reissue.c', 'replay.c', 'route.c', 'snapshot.c',
  'source.c', 'staged.c', 'state.c', 'token.c', 'turn.c', 'update.c', 'versions.c', 'wait.c', 'backup/changes.c',
  'backup/contents.c', 'backup/pages.c', 'backup/receipt.c', 'backup/rehearse.c', 'backup/restore.c', 'backup/unlock.c',
  'holds/decide.c', 'holds/holds.c', 'holds/share.c', 'member/ceremony.c', 'member/certify.c', 'member/channel.c',
  'member/ecdsa_ceremony.c', 'member/ecdsa_rounds.c',
  'member/commit.c', 'member/epochs.c', 'member/frozen.c', 'member/member.c', 'member/open.c', 'member/rounds.c',
  'member/rsa.c', 'member/shares.c', 'member/signers.c', 'member/subkeys.c', 'member/uses.c', 'ops/agree.c',
  'ops/confirm.c', 'ops/create.c', 'ops/derive.c', 'ops/further.c', 'ops/import.c', 'ops/mac.c', 'ops/parcel.c',
  'ops/random.c', 'ops/receive.c', 'ops/replicas.c', 'ops/sign.c', 'ops/ticket.c', 'ops/transfer.c', 'ops/use.c',
  'ops/wrap.c', 'rebuild/cards.c', 'rebuild/masks.c', 'rebuild/offers.c', 'rebuild/steps.c', 'rebuild/target.c',
  'records/guarded.c', 'records/guarded_proofs.c', 'records/guarded_votes.c', 'records/kv_freeze.c', 'records/kv_key.c',
  'records/register.c', 'records/register_caller.c', 'records/register_pin.c', 'records/register_state.c',
  'team/application.c', 'team/auditable.c', 'team/generation.c', 'team/holdings.c', 'team/lines.c', 'team/maintainer.c',
  'team/policy_voucher.c', 'team/reserved.c', 'team/retired.c', 'team/signer.c', 'team/survivor.c', 'team/team.c',
  c_pch: pch / 'core.h', include_directories: core_inc)
# What libpleiad needs to check a vault's description of a log entry, and the hash table.
vault_entry_objects = lib_vault.extract_objects('change.c', 'code.c', 'records/guarded_votes.c', 'history.c', 'map.c', 'records/register_caller.c', 'source.c')
