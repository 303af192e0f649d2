# For `promtool test rules`: each alert fires for the instance `bad` and stays silent for `good`.
rule_files: [../../../packaging/prometheus/pleiad.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="pleiad", instance="bad"}', values: 0+0x40}
      - {series: 'up{job="pleiad", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDown", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 1200000+0x40}
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCollateralExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 400000+0x40}
      - {series: 'pleiad_collateral_warning_timestamp_seconds{job="pleiad", instance="bad"}', values: -32000+0x40}
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 500000+0x40}
      - {series: 'pleiad_collateral_warning_timestamp_seconds{job="pleiad", instance="good"}', values: 68000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCollateralExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_collateral_renewal_timestamp_seconds{job="pleiad", instance="bad"}', values: -260000+0x40}
      - {series: 'pleiad_collateral_renewal_timestamp_seconds{job="pleiad", instance="good"}', values: -250000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCollateralNotRenewed", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 60+0x40}
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 86400+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCollateralExpired", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_witnesses_failing{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_witnesses_failing{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadWitnessLagging", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_witness_quorum_missing{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_witness_quorum_missing{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadWitnessQuorumMissing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="bad"}', values: 5+0x40}
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="good"}', values: 50+0x40}
      - {series: 'pleiad_disk_size_bytes{job="pleiad", instance="bad"}', values: 100+0x40}
      - {series: 'pleiad_disk_size_bytes{job="pleiad", instance="good"}', values: 100+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDiskFilling", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="bad"}', values: 1e6+0x40}
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="good"}', values: 1e9+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDiskFull", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_memory_peak_bytes{job="pleiad", instance="bad"}', values: 60+0x40}
      - {series: 'pleiad_memory_peak_bytes{job="pleiad", instance="good"}', values: 40+0x40}
      - {series: 'pleiad_memory_size_bytes{job="pleiad", instance="bad"}', values: 100+0x40}
      - {series: 'pleiad_memory_size_bytes{job="pleiad", instance="good"}', values: 100+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadMemoryLow", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_locked{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_locked{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadLogLocked", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_log_damaged{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_log_damaged{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadLogDamaged", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # three weeks are left, and ten
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="bad"}', values: 30000000000-1000000x480}
      - {series: 'pleiad_disk_free_bytes{job="pleiad", instance="good"}', values: 100000000000-1000000x480}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDiskTooSmall", alertstate="firing"})
        eval_time: 8h
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_drill_keys{status="unavailable", job="node", instance="bad"}', values: 2+0x40}
      - {series: 'pleiad_drill_keys{status="unavailable", job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadKeysUnavailable", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_stale_copies{job="node", instance="bad"}', values: 3+0x40}
      - {series: 'pleiad_stale_copies{job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadInventoryIncomplete", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_drill_keys{status="degraded", job="node", instance="bad"}', values: 2+0x40}
      - {series: 'pleiad_drill_keys{status="degraded", job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadKeysDegraded", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_key_margin{key="db", status="at_risk", job="node", instance="bad"}', values: 0+0x40}
      - {series: 'pleiad_key_margin{key="db", status="at_risk", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadKeysAtRisk", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_vault_list_expiry_timestamp_seconds{job="node", instance="bad"}', values: 1200000+0x40}
      - {series: 'pleiad_vault_list_expiry_timestamp_seconds{job="node", instance="good"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadVaultListExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_drill_timestamp_seconds{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_drill_timestamp_seconds{job="node", instance="good"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDrillStale", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_next_boot_differs{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_next_boot_differs{job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadNextBootDiffers", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_rating_accepted{stream="standard", vault="a", job="node", instance="bad"}', values: 0+0x40}
      - {series: 'pleiad_rating_accepted{stream="standard", vault="a", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRatingUnaccepted", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_rating_accepted{stream="early", vault="a", job="node", instance="bad"}', values: 0+0x40}
      - {series: 'pleiad_rating_accepted{stream="early", vault="a", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRatingFalling", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_rating_timestamp_seconds{job="node", instance="bad"}', values: -300000+0x40}
      - {series: 'pleiad_rating_timestamp_seconds{job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRatingStale", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_root_locked{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_root_locked{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadVaultLocked", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_root_parts_failing{job="pleiad", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_root_parts_failing{job="pleiad", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRootPartsOutdated", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # a maintainer takes the inventory less often
      - {series: 'pleiad_drill_timestamp_seconds{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_drill_timestamp_seconds{job="node", instance="good"}', values: 1+0x40}
      - {series: 'pleiad_maintain_pass_timestamp_seconds{job="node", instance="good"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadDrillStale", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_pass_timestamp_seconds{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_pass_timestamp_seconds{job="node", instance="good"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadMaintainerLate", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # the file disappears
      - {series: 'pleiad_maintain_pass_timestamp_seconds{job="node", instance="bad"}', values: 0+60x3 stale}
      - {series: 'pleiad_maintain_pass_timestamp_seconds{job="node", instance="good"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadMaintainerLate", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="vaults", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="vaults", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadMaintainerFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="inventory", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="inventory", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadMaintainerFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="repair", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="repair", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRepairFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="backup", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="backup", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="replaced", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="replaced", job="node", instance="good"}', values: 0+0x37 1+0x2}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadReplacedValuesNotKept", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="rehearsal", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="rehearsal", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRehearsalFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="upload", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="upload", job="node", instance="good"}', values: 0+0x37 1+0x2}
      - {series: 'pleiad_maintain_failing{step="verify", job="node", instance="good"}', values: 1+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadUploadFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_room_backups{job="node", instance="bad"}', values: 99+0x40}
      - {series: 'pleiad_maintain_room_backups{job="node", instance="good"}', values: 100+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupDiskLow", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_room_backups{job="node", instance="bad"}', values: 900-1x40}
      - {series: 'pleiad_maintain_room_backups{job="node", instance="good"}', values: 900+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupDiskLow", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_disk_full_total{job="node", instance="bad"}', values: 0+0x20 1+0x20}
      - {series: 'pleiad_maintain_disk_full_total{job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupDiskLow", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_failing{step="archive", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failing{step="archive", job="node", instance="good"}', values: 0+0x37 1+0x2}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadArchiveFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_archive_behind{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_archive_behind{job="node", instance="good"}', values: 0+0x37 1+0x2}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadArchiveFailing", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # new damage, and old
      - {series: 'pleiad_maintain_failures_total{step="verify", job="node", instance="bad"}', values: 0+0x400 1+0x20}
      - {series: 'pleiad_maintain_failures_total{step="verify", job="node", instance="good"}', values: 1+0x420}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupDamaged", alertstate="firing"})
        eval_time: 7h
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # damage before the first scrape
      - {series: 'pleiad_maintain_failures_total{step="verify", job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_failures_total{step="verify", job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupDamaged", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="bad"}', values: -100000+0x40}
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="good"}', values: -86400+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadBackupStale", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # steady writes, without backups and with hourly ones
      - {series: 'pleiad_not_backed_up{job="node", instance="bad"}', values: 2+0x110}
      - {series: 'pleiad_not_backed_up{job="node", instance="good"}', values: 2+0x110}
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="bad"}', values: 0+0x110}
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="good"}', values: 0+0x61 3660+0x48}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadNotBackedUp", alertstate="firing"})
        eval_time: 110m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # at risk for 80 minutes, and for 50
      - {series: 'pleiad_not_backed_up{job="node", instance="bad"}', values: 2+0x80}
      - {series: 'pleiad_not_backed_up{job="node", instance="good"}', values: 0+0x30 2+0x49}
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="bad"}', values: -9000+0x80}
      - {series: 'pleiad_maintain_backup_timestamp_seconds{job="node", instance="good"}', values: -9000+0x80}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadNotBackedUp", alertstate="firing"})
        eval_time: 80m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series: # a request that has waited for 40 minutes, and one that has waited for 10
      - {series: 'pleiad_requests_waiting{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_requests_waiting{job="node", instance="good"}', values: 0+0x29 1+0x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRequestWaiting", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_maintain_awaiting_restore{job="node", instance="bad"}', values: 1+0x40}
      - {series: 'pleiad_maintain_awaiting_restore{job="node", instance="good"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadRestoreAwaited", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_clock_timestamp_seconds{job="pleiad", instance="bad"}', values: 600+60x40}
      - {series: 'pleiad_clock_timestamp_seconds{job="pleiad", instance="good"}', values: 5+60x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadClockWrong", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_clock_timestamp_seconds{job="pleiad", instance="bad"}', values: 0+60x40}
      - {series: 'pleiad_floor_timestamp_seconds{job="pleiad", instance="bad"}', values: 3600+0x40}
      - {series: 'pleiad_clock_timestamp_seconds{job="pleiad", instance="good"}', values: 0+60x40}
      - {series: 'pleiad_floor_timestamp_seconds{job="pleiad", instance="good"}', values: 60+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadApprovalsBlocked", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_certificate_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 1200000+0x40}
      - {series: 'pleiad_certificate_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCertificateExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_caller_certificate_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 9000000+0x50 1200000 9000000+0x40}
      - {series: 'pleiad_caller_certificate_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 1200000+0x20 9000000+0x70}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadCallerCertificateExpiring", alertstate="firing"})
        eval_time: 90m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="node", instance="web1", initramfs="old"}', values: 1200000+0x40}
      - {series: 'pleiad_collateral_expiry_timestamp_seconds{job="node", instance="web1", initramfs="new"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (initramfs) (ALERTS{alertname="PleiadCollateralExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{initramfs="old"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_secret_id_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 1200000+0x40}
      - {series: 'pleiad_secret_id_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadSecretIdExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'pleiad_grant_expiry_timestamp_seconds{job="pleiad", instance="bad"}', values: 1200000+0x40}
      - {series: 'pleiad_grant_expiry_timestamp_seconds{job="pleiad", instance="good"}', values: 1300000+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PleiadGrantExpiring", alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
