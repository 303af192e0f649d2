# Alert rules for Pleiad's services. Add this file to rule_files, and scrape the services in jobs whose
# names start with "pleiad".
groups:
  - name: pleiad
    rules:
      - alert: PleiadDown
        expr: up{job=~"pleiad.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Read its journal."

      - alert: PleiadCollateralExpiring
        expr: 0 < pleiad_collateral_expiry_timestamp_seconds - time() < 5 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Collateral on {{ $labels.instance }} expires within 5 days. Check pleiad-collateral.service."

      - alert: PleiadCollateralExpired
        expr: pleiad_collateral_expiry_timestamp_seconds - time() <= 0
        labels: {severity: critical}
        annotations:
          summary: "Collateral on {{ $labels.instance }} has expired. Run pleiad collateral fetch."

      - alert: PleiadWitnessLagging
        expr: pleiad_witnesses_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A witness does not cosign the log of {{ $labels.instance }}. The vault's witness events name it."

      - alert: PleiadWitnessQuorumMissing
        expr: pleiad_witness_quorum_missing == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum of witnesses and releases nothing. Start the other vaults."

      - alert: PleiadVaultLocked
        expr: pleiad_root_locked == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is locked after an update. pleiad constellation status says what opens it."

      - alert: PleiadRootPartsOutdated
        expr: pleiad_root_parts_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may not survive an update. Its root-parts events name the cause."

      - alert: PleiadDiskTooSmall
        expr: predict_linear(pleiad_disk_free_bytes[3d], 28 * 86400) < 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within four weeks. Enlarge it or lower limits.log_days."

      - alert: PleiadDiskFilling
        expr: >-
          pleiad_disk_free_bytes / pleiad_disk_size_bytes < 0.1
          or predict_linear(pleiad_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is 90% full or will be full within a day."

      - alert: PleiadDiskFull
        expr: pleiad_disk_free_bytes < 256 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 256 MiB free. Enlarge it or move archived segments."

      - alert: PleiadLogLocked
        expr: pleiad_locked == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its log. Fix the disk, then restart the vault."

      - alert: PleiadLogDamaged
        expr: pleiad_log_damaged == 1
        labels: {severity: critical}
        annotations:
          summary: "A log file of {{ $labels.instance }} is damaged. The log-damaged event names it; restore it from a backup."

  # These need the files that pleiad-hold and pleiad-ratings.timer write for a textfile collector.
  - name: pleiad-hosts
    rules:
      - alert: PleiadNextBootDiffers
        expr: pleiad_next_boot_differs == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A reboot would lock the vault on {{ $labels.instance }}. Run pleiad-hold check there first."

      - alert: PleiadRatingUnaccepted
        expr: pleiad_rating_accepted{stream="standard"} == 0
        labels: {severity: critical}
        annotations:
          summary: "Clients with current collateral refuse {{ $labels.vault }}. Run pleiad collateral preview."

      - alert: PleiadRatingFalling
        expr: pleiad_rating_accepted{stream="early"} == 0
        labels: {severity: warning}
        annotations:
          summary: "Intel's next rating will make clients refuse {{ $labels.vault }}. Run pleiad collateral preview."

      - alert: PleiadRatingStale
        expr: time() - pleiad_rating_timestamp_seconds > 3 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The vaults have not been rated for three days. Check pleiad-ratings.service on {{ $labels.instance }}."

  # These need the file of `pleiad drill --all --metrics`, which pleiad-drill.timer writes for a textfile collector.
  - name: pleiad-keys
    rules:
      - alert: PleiadKeysUnavailable
        expr: pleiad_drill_keys{status="unavailable"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} keys cannot be used. Run pleiad drill --all."

      - alert: PleiadKeysDegraded
        expr: pleiad_drill_keys{status="degraded"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} keys are degraded. pleiad drill --all says why, and pleiad repair --all restores lost copies."

      - alert: PleiadInventoryIncomplete
        expr: pleiad_drill_keys{status="unknown"} > 0 or pleiad_stale_copies > 0 or pleiad_inventory_incomplete > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The health of some keys, secrets or disks is not known. Run pleiad status."

      - alert: PleiadKeysAtRisk
        expr: count by (instance) (pleiad_key_margin{status!="suspended"} == 0) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} keys would not survive the failure of one more vault. Run pleiad drill --all."

      - alert: PleiadVaultListExpiring
        expr: pleiad_vault_list_expiry_timestamp_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The vault list expires within 7 days, or has expired. Run pleiad vault-list sign."

      - alert: PleiadDrillStale
        expr: time() - pleiad_drill_timestamp_seconds > 1800
        labels: {severity: warning}
        annotations:
          summary: "The drill on {{ $labels.instance }} has not completed for 30 minutes. Check pleiad-drill.service."
