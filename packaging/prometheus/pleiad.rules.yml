# Alert rules for Pleiad's services. Add this file to rule_files, and scrape the services in jobs whose
# names start with "pleiad". Each runbook_url names the installed runbook, which says how to link to a copy on the web.
groups:
  - name: pleiad
    rules:
      - alert: PleiadDown
        expr: up{job=~"pleiad.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Read its journal."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaddown

      - alert: PleiadCollateralNotRenewed
        expr: time() - pleiad_collateral_renewal_timestamp_seconds > 3 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Collateral on {{ $labels.instance }} has not been renewed for three days. Check what renews it."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadcollateralnotrenewed

      # Services before 0.6.0 do not say when the warning begins, and get Intel's 14 days.
      - alert: PleiadCollateralExpiring
        expr: >-
          0 < pleiad_collateral_expiry_timestamp_seconds - time() < 14 * 86400
          unless pleiad_collateral_warning_timestamp_seconds > time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Collateral on {{ $labels.instance }} expires soon. Check what renews it, or rebuild the initramfs."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadcollateralexpiring

      - alert: PleiadCollateralExpired
        expr: pleiad_collateral_expiry_timestamp_seconds - time() <= 0
        labels: {severity: critical}
        annotations:
          summary: "Collateral on {{ $labels.instance }} has expired. Run pleiad collateral fetch."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadcollateralexpired

      - alert: PleiadWitnessLagging
        expr: pleiad_witnesses_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A witness does not cosign the log of {{ $labels.instance }}. The vault's witness events name it."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadwitnesslagging

      - alert: PleiadWitnessQuorumMissing
        expr: pleiad_witness_quorum_missing == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum of witnesses and releases nothing. pleiad status says why."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadwitnessquorummissing

      - alert: PleiadVaultLocked
        expr: pleiad_root_locked == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is locked after an update. pleiad constellation status says what opens it."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadvaultlocked

      - alert: PleiadRootPartsOutdated
        expr: pleiad_root_parts_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may not survive an update. Its root-parts events name the cause."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadrootpartsoutdated

      - alert: PleiadDiskTooSmall
        expr: predict_linear(pleiad_disk_free_bytes[3d], 28 * 86400) < 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within four weeks. Enlarge it or lower limits.log_days."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaddisktoosmall

      - alert: PleiadDiskFilling
        expr: >-
          pleiad_disk_free_bytes / pleiad_disk_size_bytes < 0.1
          or predict_linear(pleiad_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is 90% full or will be full within a day."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaddiskfilling

      - alert: PleiadDiskFull
        expr: pleiad_disk_free_bytes < 256 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 256 MiB free. Enlarge it or move archived segments."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaddiskfull

      - alert: PleiadMemoryLow
        expr: pleiad_memory_peak_bytes / pleiad_memory_size_bytes > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used more than half of its machine's memory. Give the machine more."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadmemorylow

      - alert: PleiadLogLocked
        expr: pleiad_locked == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its log. Fix the disk, then restart the vault."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadloglocked

      - alert: PleiadClockWrong
        expr: abs(pleiad_clock_timestamp_seconds - timestamp(pleiad_clock_timestamp_seconds)) > 120
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from Prometheus's by over two minutes. Check its time source."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadclockwrong

      - alert: PleiadApprovalsBlocked
        expr: pleiad_floor_timestamp_seconds > pleiad_clock_timestamp_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} was ahead, so it refuses short approvals. pleiad status says until when."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadapprovalsblocked

      - alert: PleiadLogDamaged
        expr: pleiad_log_damaged == 1
        labels: {severity: critical}
        annotations:
          summary: "A log file of {{ $labels.instance }} is damaged. The log-damaged event names it; restore it from a backup."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadlogdamaged

  # These need the metrics of agents and consoles. Vaults report their callers' certificates too.
  - name: pleiad-agents
    rules:
      - alert: PleiadCertificateExpiring
        expr: pleiad_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A TLS certificate on {{ $labels.instance }} expires within 14 days, or has expired. Renew it."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadcertificateexpiring

      # Callers may share a name, and the gauge follows the latest of them. The range finds one that has not renewed.
      - alert: PleiadCallerCertificateExpiring
        expr: min_over_time(pleiad_caller_certificate_expiry_timestamp_seconds[1h]) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of a caller of {{ $labels.instance }} expires within 14 days. Its log names the caller."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadcallercertificateexpiring

      - alert: PleiadSecretIdExpiring
        expr: pleiad_secret_id_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A secret id that {{ $labels.instance }} accepts expires within 14 days. Run pleiad team secret-id."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadsecretidexpiring

      - alert: PleiadGrantExpiring
        expr: pleiad_grant_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The grant of {{ $labels.instance }} expires within 14 days, or has expired. Run pleiad grant issue."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadgrantexpiring

  # These need the files that pleiad-hold and pleiad-ratings.timer write for a textfile collector.
  - name: pleiad-hosts
    rules:
      - alert: PleiadNextBootDiffers
        expr: pleiad_next_boot_differs == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A reboot would lock the vault on {{ $labels.instance }}. Run pleiad-hold check there first."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadnextbootdiffers

      - alert: PleiadRatingUnaccepted
        expr: pleiad_rating_accepted{stream="standard"} == 0
        labels: {severity: critical}
        annotations:
          summary: "Clients with current collateral refuse {{ $labels.vault }}. Run pleiad collateral fetch --preview."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadratingunaccepted

      - alert: PleiadRatingFalling
        expr: pleiad_rating_accepted{stream="early"} == 0
        labels: {severity: warning}
        annotations:
          summary: "Intel's next rating will make clients refuse {{ $labels.vault }}. Run pleiad collateral fetch --preview."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadratingfalling

      - alert: PleiadRatingStale
        expr: time() - pleiad_rating_timestamp_seconds > 3 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The vaults have not been rated for three days. Check pleiad-ratings.service on {{ $labels.instance }}."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadratingstale

  # These need the file of `pleiad drill --all --metrics`, which pleiad-drill.timer writes for a textfile collector.
  # The maintainer's file has the same metrics.
  - name: pleiad-keys
    rules:
      - alert: PleiadKeysUnavailable
        expr: pleiad_drill_keys{status="unavailable"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} keys cannot be used. Run pleiad drill --all."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadkeysunavailable

      - alert: PleiadKeysDegraded
        expr: pleiad_drill_keys{status="degraded"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} keys are degraded. pleiad drill --all says why, and pleiad repair --all restores lost copies."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadkeysdegraded

      - alert: PleiadInventoryIncomplete
        expr: pleiad_drill_keys{status="unknown"} > 0 or pleiad_stale_copies > 0 or pleiad_inventory_incomplete > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The health of some keys, secrets or disks is not known. Run pleiad status."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadinventoryincomplete

      - alert: PleiadKeysAtRisk
        expr: count by (instance) (pleiad_key_margin{status!="suspended"} == 0) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} keys would not survive the failure of one more vault. Run pleiad drill --all."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadkeysatrisk

      - alert: PleiadVaultListExpiring
        expr: pleiad_vault_list_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The vault list expires within 14 days, or has expired. Run pleiad vault-list sign."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadvaultlistexpiring

      - alert: PleiadRequestWaiting
        expr: pleiad_requests_waiting > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} requests wait for the quorum. Run pleiad approve."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadrequestwaiting

      # An idle maintainer takes the inventory only hourly, and has its own alerts.
      - alert: PleiadDrillStale
        expr: time() - pleiad_drill_timestamp_seconds > 1800 unless pleiad_maintain_pass_timestamp_seconds
        labels: {severity: warning}
        annotations:
          summary: "The drill on {{ $labels.instance }} has not completed for 30 minutes. Check pleiad-drill.service."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaddrillstale

  # These need the file of `pleiad maintain --metrics`.
  - name: pleiad-maintainer
    rules:
      # The range keeps this firing for a day if the file or its host disappears.
      - alert: PleiadMaintainerLate
        expr: time() - last_over_time(pleiad_maintain_pass_timestamp_seconds[1d]) > 1800
        labels: {severity: warning}
        annotations:
          summary: "The maintainer on {{ $labels.instance }} has not finished a pass for 30 minutes. Check its service and disk."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadmaintainerlate

      - alert: PleiadMaintainerFailing
        expr: pleiad_maintain_failing{step=~"vaults|inventory"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The maintainer on {{ $labels.instance }} cannot inspect the vaults. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadmaintainerfailing

      - alert: PleiadRepairFailing
        expr: pleiad_maintain_failing{step="repair"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The maintainer on {{ $labels.instance }} cannot finish a repair. Run pleiad status."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadrepairfailing

      - alert: PleiadBackupFailing
        expr: pleiad_maintain_failing{step="backup"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take a complete backup. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadbackupfailing

      - alert: PleiadReplacedValuesNotKept
        expr: pleiad_maintain_failing{step="replaced"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not kept all overwritten KV values. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadreplacedvaluesnotkept

      - alert: PleiadRehearsalFailing
        expr: pleiad_maintain_failing{step="rehearsal"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The newest backup on {{ $labels.instance }} may not restore. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadrehearsalfailing

      - alert: PleiadUploadFailing
        expr: pleiad_maintain_failing{step="upload"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot copy its backups off the site. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiaduploadfailing

      # A damaged backup is replaced at once, so only the counter shows it. The second term sees damage that a
      # maintainer found before it was first scraped.
      - alert: PleiadBackupDamaged
        expr: >-
          increase(pleiad_maintain_failures_total{step="verify"}[6h]) > 0
          or (pleiad_maintain_failures_total{step="verify"} > 0 unless pleiad_maintain_failures_total offset 6h)
        labels: {severity: warning}
        annotations:
          summary: "A stored backup on {{ $labels.instance }} was found damaged. Check that host's disk."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadbackupdamaged

      # A maintainer that has made room succeeds again at once, so only the counter shows that.
      - alert: PleiadBackupDiskLow
        expr: >-
          pleiad_maintain_room_backups < 100
          or (predict_linear(pleiad_maintain_room_backups[6h], 86400) < 0 and pleiad_maintain_room_backups < 2000)
          or increase(pleiad_maintain_disk_full_total[6h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk for backups on {{ $labels.instance }} is filling up. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadbackupdisklow

      - alert: PleiadArchiveFailing
        expr: pleiad_maintain_failing{step="archive"} == 1 or pleiad_maintain_archive_behind == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The audit archive on {{ $labels.instance }} is not up to date. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadarchivefailing

      - alert: PleiadBackupStale
        expr: time() - pleiad_maintain_backup_timestamp_seconds > 26 * 3600
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no good backup from the last 26 hours. Read the journal of pleiad-maintain."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadbackupstale

      # Under steady writes some secret is always newer than the last backup, so a recent backup silences this.
      - alert: PleiadNotBackedUp
        expr: >-
          min_over_time(pleiad_not_backed_up[1h]) > 0 and pleiad_not_backed_up offset 1h > 0
          unless time() - pleiad_maintain_backup_timestamp_seconds < 75 * 60
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Some keys or secrets have been in no backup for over an hour. pleiad status names them."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadnotbackedup

      - alert: PleiadRestoreAwaited
        expr: pleiad_maintain_awaiting_restore == 1
        labels: {severity: critical}
        annotations:
          summary: "Most vaults were lost, and agents wait until a restore is confirmed. Call the custodians."
          runbook_url: file:///usr/share/doc/pleiad/docs/RUNBOOK.md#pleiadrestoreawaited
