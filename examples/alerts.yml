groups:
  - name: dkvs
    rules:
      - alert: DkvsNoLeader
        # Followers know the leader, too. So this holds if only the leader can't be scraped.
        expr: max by (job) (dkvs_has_leader) == 0 or absent(dkvs_has_leader)
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader, so it refuses all commands.
          description: Start the missing nodes. `dkvs status` shows how many are needed.

      - alert: DkvsNodeDown
        expr: up{job="dkvs"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: The cluster continues without it, but tolerates fewer other failures.

      # Covers every problem that a node can report, also those of later versions.
      - alert: DkvsProblem
        expr: dkvs_problem == 1
        for: 1m
        labels: { severity: '{{ if eq $labels.severity "error" }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.node }} has the problem {{ $labels.code }}."
          description: "`dkvs status` and the log of the node say what to do."

      # The problem error-storm misses one failing program among many that work.
      - alert: DkvsErrors
        expr: sum by (job, code) (rate(dkvs_errors_total{code!~"MOVED|REDIRECT"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Programs keep getting the error {{ $labels.code }}.
          description: "`dkvs top` shows the programs and their commands."

      - alert: DkvsFollowerUnreachable
        expr: dkvs_follower_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} does not answer the leader, {{ $labels.node }}."
          description: Check that node, and the network between them.

      - alert: DkvsFollowerBehind
        expr: dkvs_follower_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} lacks {{ $value }} log entries."
          description: Its disk or its network may be too slow.

      - alert: DkvsCommitsLate
        expr: max by (job, cause) (max_over_time(dkvs_commits_late_seconds[25s])) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Commits are {{ $value }} s late. Likely cause: {{ $labels.cause }}."
          description: "`dkvs status` names the members that they wait for."

      - alert: DkvsSnapshotNotStored
        expr: dkvs_snapshot_not_stored == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} can't store the snapshot that it needs to catch up."
          description: Its disk is probably full. Free space. The node continues by itself.

      - alert: DkvsDiskFull
        expr: dkvs_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.node }} is full.
          description: Free space. The node continues by itself.

      - alert: DkvsDiskLow
        expr: dkvs_disk_growth_bytes < 0.25 * dkvs_data_bytes or dkvs_disk_growth_bytes == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The data on {{ $labels.node }} can grow by {{ $value | humanize1024 }}B more.
          description: Once a majority of the disks has no room, writes are refused. Free space, or delete keys.

      - alert: DkvsLogCorrupt
        expr: dkvs_log_suspect == 1
        labels: { severity: critical }
        annotations:
          summary: The log of {{ $labels.node }} is corrupt.
          description: The leader repairs it. Check the disk.

      - alert: DkvsDataDiffers
        expr: max by (job) (dkvs_differing_members) > 0
        labels: { severity: critical }
        annotations:
          summary: The nodes have different data.
          description: "`dkvs status` and the logs name the node with the wrong data. Start it again, and test its memory."

      - alert: DkvsTimeUnsettled
        expr: max by (job) (dkvs_time_unsettled) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The clocks disagree, so keys may expire late.
          description: "`dkvs status` compares the clocks. Set the wrong ones, or start the missing members."

      - alert: DkvsTimeAhead
        expr: max by (job) (dkvs_time_ahead) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The time of the cluster is ahead of the clocks of a majority.
          description: "Set the clocks. If they are right, make a new cluster with `dkvs restore --reset-clock`."

      - alert: DkvsWrongClock
        expr: abs(dkvs_clock_offset_seconds) > 60 and on (job, node) dkvs_time_unsettled + dkvs_time_ahead == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The clock of {{ $labels.member }} is wrong.
          description: Set it, and keep it right with NTP.

      - alert: DkvsSlowDisk
        expr: rate(dkvs_fsync_seconds_total[5m]) / rate(dkvs_fsyncs_total[5m]) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Syncs of {{ $labels.node }} take {{ $value | humanizeDuration }}.
          description: Every write waits for a majority of the disks.

      - alert: DkvsManyElections
        expr: max by (job) (increase(dkvs_leaders_seen_total[10m])) > 3
        labels: { severity: warning }
        annotations:
          summary: The leader changes again and again.
          description: Run "dkvs status". Look for slow commands, a slow disk, an overloaded machine, or lost packets.

      - alert: DkvsDataNearLimit
        expr: dkvs_data_bytes / (dkvs_data_limit_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The data of the cluster has reached {{ $value | humanizePercentage }} of its limit.
          description: At the limit, writes are refused. Delete data, or raise maxmemory.

      - alert: DkvsClientsNearLimit
        expr: dkvs_clients / dkvs_clients_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} has {{ $value | humanizePercentage }} of the clients that it accepts."
          description: Raise --max-clients, or look for clients that don't close their connections.

      - alert: DkvsGatewayDown
        expr: up{job="dkvs-gateway"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The gateway at {{ $labels.instance }} does not answer.
          description: Its programs may have no database. See "journalctl -u dkvs-gateway" on that machine.

      - alert: DkvsGatewayNoLeader
        expr: dkvs_gateway_ready == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The gateway at {{ $labels.instance }} reaches no leader.
          description: Its /health/ready and its log say why. If the cluster is healthy, check the network and the certificates.

      # It is silent about a member that the leader doesn't reach either.
      - alert: DkvsGatewayLacksNode
        expr: dkvs_gateway_node_up == 0 unless on (member) dkvs_follower_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The gateway at {{ $labels.instance }} does not reach {{ $labels.member }}.
          description: Its programs may fail when that node leads. Its log says why. Check DNS, the network and the certificates.

      - alert: DkvsGatewayNearLimit
        expr: dkvs_gateway_clients / dkvs_gateway_clients_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The gateway at {{ $labels.instance }} has {{ $value | humanizePercentage }} of the clients that it accepts.
          description: Raise --max-clients, or look for programs that don't close their connections.

      - alert: DkvsGatewayFull
        expr: increase(dkvs_gateway_refused_connections_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: The gateway at {{ $labels.instance }} has refused clients at its limit.
          description: Raise --max-clients, or look for programs that don't close their connections.

      # Needs "dkvs backup FILE" with --metrics-file, and the node exporter. It allows for daily backups.
      - alert: DkvsBackupOld
        expr: abs(time() - dkvs_backup_success_timestamp_seconds) > 25 * 3600 or dkvs_backup_unfinished == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The last backup is over a day old, or backups have failed for an hour.
          description: See "journalctl -u dkvs-backup", and check that dkvs-backup.timer is enabled.

      # The rest need "dkvs backup --follow" with --metrics-file, and the node exporter.
      # Delete this rule if you keep no archive.
      - alert: DkvsArchiveMissing
        expr: >
          up{job="dkvs-archive"} unless on (instance) dkvs_archive_caught_up_timestamp_seconds
          or absent(dkvs_archive_caught_up_timestamp_seconds) unless on () up{job="dkvs-archive"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The archive reports no metrics.
          description: Its machine or node exporter is down, or "dkvs backup --follow" has never started.

      - alert: DkvsArchiveBehind
        # A timestamp in the future would hide a stopped archiver.
        expr: abs(time() - dkvs_archive_caught_up_timestamp_seconds) > 120
        labels: { severity: warning }
        annotations:
          summary: The archive lacks the latest writes.
          description: See the log of "dkvs backup --follow".

      - alert: DkvsArchiveIncomplete
        expr: dkvs_archive_gaps > 0 or dkvs_archive_corrupt_files > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The archive has a gap or a corrupt file.
          description: Run "dkvs snapshot verify" to see what it can restore.

      # The rule above stays active until "dkvs snapshot accept". This one reports further damage meanwhile.
      - alert: DkvsArchiveNewDamage
        expr: >
          dkvs_archive_gaps + dkvs_archive_corrupt_files
          > (dkvs_archive_gaps offset 1h + dkvs_archive_corrupt_files offset 1h > 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The archive has more damage than an hour ago.
          description: Run "dkvs snapshot verify" to see what it can restore.

      - alert: DkvsOffsiteCopyBehind
        expr: abs(time() - dkvs_archive_copy_end_timestamp_seconds) > 1800 or dkvs_archive_copy_gaps > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The off-site copy of the archive is old, or has a gap.
          description: See "journalctl -u dkvs-offsite", and check that the other site is mounted.

      - alert: DkvsOffsiteCopyMissing
        expr: dkvs_archive_caught_up_timestamp_seconds unless on (instance) dkvs_archive_copy_end_timestamp_seconds
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The archive has no off-site copy.
          description: Enable dkvs-offsite.timer, and see "journalctl -u dkvs-offsite".
