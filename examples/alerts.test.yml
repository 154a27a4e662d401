# promtool test rules alerts.test.yml
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  # n1 leads and then stops. For a minute, no other node leads.
  - interval: 15s
    input_series:
      - series: 'up{job="dkvs", instance="10.0.0.1:7100"}'
        values: "1x3 0x20"
      - series: 'dkvs_has_leader{job="dkvs", node="n1"}'
        values: "1x3 stale"
      - series: 'dkvs_has_leader{job="dkvs", node="n2"}'
        values: "1x3 0x3 1x16"
    alert_rule_test:
      - eval_time: 45s
        alertname: DkvsNoLeader
        exp_alerts: []
      - eval_time: 1m30s
        alertname: DkvsNoLeader
        exp_alerts:
          - exp_labels: { job: dkvs, severity: critical }
            exp_annotations:
              summary: The cluster has no leader, so it refuses all commands.
              description: Start the missing nodes. `dkvs status` shows how many are needed.
      - eval_time: 4m
        alertname: DkvsNoLeader
        exp_alerts: []
      - eval_time: 4m
        alertname: DkvsNodeDown
        exp_alerts:
          - exp_labels: { job: dkvs, instance: "10.0.0.1:7100", severity: warning }
            exp_annotations:
              summary: 10.0.0.1:7100 does not answer.
              description: The cluster continues without it, but tolerates fewer other failures.

  # A program lacks a permission. Redirects and rare errors are normal.
  - interval: 1m
    input_series:
      - series: 'dkvs_errors_total{job="dkvs", node="n1", code="NOPERM"}'
        values: "0+300x20"
      - series: 'dkvs_errors_total{job="dkvs", node="n1", code="ERR"}'
        values: "0+10x20"
      - series: 'dkvs_errors_total{job="dkvs", node="n2", code="MOVED"}'
        values: "0+300x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: DkvsErrors
        exp_alerts:
          - exp_labels: { job: dkvs, code: NOPERM, severity: warning }
            exp_annotations:
              summary: Programs keep getting the error NOPERM.
              description: "`dkvs top` shows the programs and their commands."

  # Commits wait for a member that can't store its snapshot.
  - interval: 15s
    input_series:
      - series: 'dkvs_commits_late_seconds{job="dkvs", node="n1", cause="snapshot"}'
        values: "0 5 0 5x6"
      - series: 'dkvs_commits_late_seconds{job="dkvs", node="n1", cause="links"}'
        values: "0x9"
      - series: 'dkvs_snapshot_not_stored{job="dkvs", node="n2"}'
        values: "0 1x8"
    alert_rule_test:
      - eval_time: 1m
        alertname: DkvsCommitsLate
        exp_alerts:
          - exp_labels: { job: dkvs, cause: snapshot, severity: critical }
            exp_annotations:
              summary: "Commits are 5 s late. Likely cause: snapshot."
              description: "`dkvs status` names the members that they wait for."
      - eval_time: 1m
        alertname: DkvsSnapshotNotStored
        exp_alerts:
          - exp_labels: { job: dkvs, node: n2, severity: critical }
            exp_annotations:
              summary: n2 can't store the snapshot that it needs to catch up.
              description: Its disk is probably full. Free space. The node continues by itself.

  # Only the leader can't be scraped.
  - interval: 15s
    input_series:
      - series: 'up{job="dkvs", instance="10.0.0.1:7100"}'
        values: "1x3 0x20"
      - series: 'dkvs_is_leader{job="dkvs", node="n1"}'
        values: "1x3 stale"
      - series: 'dkvs_has_leader{job="dkvs", node="n1"}'
        values: "1x3 stale"
      - series: 'dkvs_is_leader{job="dkvs", node="n2"}'
        values: "0x23"
      - series: 'dkvs_has_leader{job="dkvs", node="n2"}'
        values: "1x23"
    alert_rule_test:
      - eval_time: 5m
        alertname: DkvsNoLeader
        exp_alerts: []

  # No node can be scraped.
  - interval: 15s
    input_series:
      - series: 'dkvs_has_leader{job="dkvs", node="n1"}'
        values: "1x3 stale"
    alert_rule_test:
      - eval_time: 2m
        alertname: DkvsNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The cluster has no leader, so it refuses all commands.
              description: Start the missing nodes. `dkvs status` shows how many are needed.

  # The disk of n2 has room for little more data.
  - interval: 15s
    input_series:
      - series: 'dkvs_data_bytes{node="n1"}'
        values: "4000x40"
      - series: 'dkvs_disk_growth_bytes{node="n1"}'
        values: "9000x40"
      - series: 'dkvs_data_bytes{node="n2"}'
        values: "4000x40"
      - series: 'dkvs_disk_growth_bytes{node="n2"}'
        values: "512x40"
    alert_rule_test:
      - eval_time: 3m
        alertname: DkvsDiskLow
        exp_alerts:
          - exp_labels: { node: n2, severity: warning }
            exp_annotations:
              summary: The data on n2 can grow by 512B more.
              description: Once a majority of the disks has no room, writes are refused. Free space, or delete keys.

  - interval: 15s
    input_series:
      - series: 'dkvs_follower_up{node="n1", member="n2"}'
        values: "1x40"
      - series: 'dkvs_follower_up{node="n1", member="n3"}'
        values: "0x40"
      - series: 'dkvs_data_bytes{node="n1"}'
        values: "90x40"
      - series: 'dkvs_data_limit_bytes{node="n1"}'
        values: "100x40"
      - series: 'dkvs_data_bytes{node="n2"}'
        values: "90x40"
      - series: 'dkvs_data_limit_bytes{node="n2"}'
        values: "0x40"
    alert_rule_test:
      - eval_time: 2m
        alertname: DkvsFollowerUnreachable
        exp_alerts:
          - exp_labels: { node: n1, member: n3, severity: warning }
            exp_annotations:
              summary: n3 does not answer the leader, n1.
              description: Check that node, and the network between them.
      - eval_time: 8m
        alertname: DkvsDataNearLimit
        exp_alerts:
          - exp_labels: { node: n1, severity: warning }
            exp_annotations:
              summary: The data of the cluster has reached 90% of its limit.
              description: At the limit, writes are refused. Delete data, or raise maxmemory.

  # n2 has other data than the rest, and stops.
  - interval: 15s
    input_series:
      - series: 'dkvs_differing_members{job="dkvs", node="n1"}'
        values: "0x3 1x3 0x20"
      - series: 'dkvs_differing_members{job="dkvs", node="n2"}'
        values: "0x3 stale"
    alert_rule_test:
      - eval_time: 30s
        alertname: DkvsDataDiffers
        exp_alerts: []
      - eval_time: 1m15s
        alertname: DkvsDataDiffers
        exp_alerts:
          - exp_labels: { job: dkvs, severity: critical }
            exp_annotations:
              summary: The nodes have different data.
              description: "`dkvs status` and the logs name the node with the wrong data. Start it again, and test its memory."

  # For ten minutes each, the time is unsettled, ahead, and right. Only then is the clock of n2 to blame.
  - interval: 1m
    input_series:
      - series: 'dkvs_time_unsettled{job="dkvs", node="n1"}'
        values: "1x9 0x19"
      - series: 'dkvs_time_ahead{job="dkvs", node="n1"}'
        values: "0x9 1x9 0x9"
      - series: 'dkvs_clock_offset_seconds{job="dkvs", node="n1", member="n2"}'
        values: "-3600x29"
    alert_rule_test:
      - eval_time: 2m
        alertname: DkvsTimeUnsettled
        exp_alerts:
          - exp_labels: { job: dkvs, severity: warning }
            exp_annotations:
              summary: The clocks disagree, so keys may expire late.
              description: "`dkvs status` compares the clocks. Set the wrong ones, or start the missing members."
      - eval_time: 12m
        alertname: DkvsTimeAhead
        exp_alerts:
          - exp_labels: { job: dkvs, severity: critical }
            exp_annotations:
              summary: The time of the cluster is ahead of the clocks of a majority.
              description: "Set the clocks. If they are right, make a new cluster with `dkvs restore --reset-clock`."
      - eval_time: 19m
        alertname: DkvsWrongClock
        exp_alerts: []
      - eval_time: 27m
        alertname: DkvsWrongClock
        exp_alerts:
          - exp_labels: { job: dkvs, node: n1, member: n2, severity: warning }
            exp_annotations:
              summary: The clock of n2 is wrong.
              description: Set it, and keep it right with NTP.

  # The archive stops after the first minute, and has a gap.
  - interval: 1m
    input_series:
      - series: 'dkvs_archive_caught_up_timestamp_seconds{archive="a"}'
        values: 0 60x20
      - series: 'dkvs_archive_gaps{archive="a"}'
        values: 1x20
    alert_rule_test:
      - eval_time: 2m
        alertname: DkvsArchiveBehind
        exp_alerts: []
      - eval_time: 4m
        alertname: DkvsArchiveBehind
        exp_alerts:
          - exp_labels: { archive: a, severity: warning }
            exp_annotations:
              summary: The archive lacks the latest writes.
              description: See the log of "dkvs backup --follow".
      - eval_time: 16m
        alertname: DkvsArchiveIncomplete
        exp_alerts:
          - exp_labels: { archive: a, severity: warning }
            exp_annotations:
              summary: The archive has a gap or a corrupt file.
              description: Run "dkvs snapshot verify" to see what it can restore.

  # No archive has ever started.
  - interval: 1m
    alert_rule_test:
      - eval_time: 3m
        alertname: DkvsArchiveMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: The archive reports no metrics.
              description: Its machine or node exporter is down, or "dkvs backup --follow" has never started.

  # The machine of one archive dies. The other archive gets a second gap.
  - interval: 1m
    input_series:
      - series: 'up{job="dkvs-archive", instance="a"}'
        values: 1x5 0x10
      - series: 'dkvs_archive_caught_up_timestamp_seconds{instance="a"}'
        values: 0+60x5 stale
      - series: 'dkvs_archive_caught_up_timestamp_seconds{instance="b"}'
        values: 0+60x65
      - series: 'dkvs_archive_gaps{instance="b"}'
        values: 1x90 2x30
      - series: 'dkvs_archive_corrupt_files{instance="b"}'
        values: 0x120
    alert_rule_test:
      - eval_time: 5m
        alertname: DkvsArchiveMissing
        exp_alerts: []
      - eval_time: 9m
        alertname: DkvsArchiveMissing
        exp_alerts:
          - exp_labels: { job: dkvs-archive, instance: a, severity: warning }
            exp_annotations:
              summary: The archive reports no metrics.
              description: Its machine or node exporter is down, or "dkvs backup --follow" has never started.
      - eval_time: 90m
        alertname: DkvsArchiveNewDamage
        exp_alerts: []
      - eval_time: 110m
        alertname: DkvsArchiveNewDamage
        exp_alerts:
          - exp_labels: { instance: b, severity: warning }
            exp_annotations:
              summary: The archive has more damage than an hour ago.
              description: Run "dkvs snapshot verify" to see what it can restore.

  # The certificate of n1 expires soon, and n2 can't read its renewed key.
  - interval: 15s
    input_series:
      - series: 'dkvs_problem{job="dkvs", node="n1", code="certificate-expiring", severity="warning"}'
        values: "1x10"
      - series: 'dkvs_problem{job="dkvs", node="n2", code="certificate-unusable", severity="error"}'
        values: "1x10"
    alert_rule_test:
      - eval_time: 45s
        alertname: DkvsProblem
        exp_alerts: []
      - eval_time: 1m30s
        alertname: DkvsProblem
        exp_alerts:
          - exp_labels: { job: dkvs, node: n1, code: certificate-expiring, severity: warning }
            exp_annotations:
              summary: n1 has the problem certificate-expiring.
              description: "`dkvs status` and the log of the node say what to do."
          - exp_labels: { job: dkvs, node: n2, code: certificate-unusable, severity: critical }
            exp_annotations:
              summary: n2 has the problem certificate-unusable.
              description: "`dkvs status` and the log of the node say what to do."

  # The copy of one archive stops after ten minutes. The other archive has never been copied.
  - interval: 1m
    input_series:
      - series: 'dkvs_archive_caught_up_timestamp_seconds{instance="a"}'
        values: 0+60x70
      - series: 'dkvs_archive_copy_end_timestamp_seconds{instance="a"}'
        values: 0+60x10 600x60
      - series: 'dkvs_archive_caught_up_timestamp_seconds{instance="b"}'
        values: 0+60x70
    alert_rule_test:
      - eval_time: 50m
        alertname: DkvsOffsiteCopyBehind
        exp_alerts: []
      - eval_time: 60m
        alertname: DkvsOffsiteCopyBehind
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: The off-site copy of the archive is old, or has a gap.
              description: See "journalctl -u dkvs-offsite", and check that the other site is mounted.
      - eval_time: 65m
        alertname: DkvsOffsiteCopyMissing
        exp_alerts:
          - exp_labels: { instance: b, severity: warning }
            exp_annotations:
              summary: The archive has no off-site copy.
              description: Enable dkvs-offsite.timer, and see "journalctl -u dkvs-offsite".

  # Gateway a sees an election, and b is restarted. Gateway c loses the cluster, and d stops.
  - interval: 15s
    input_series:
      - series: 'dkvs_gateway_ready{job="dkvs-gateway", instance="a:7101"}'
        values: "1x2 0x1 1x8"
      - series: 'up{job="dkvs-gateway", instance="b:7101"}'
        values: "1x2 0x1 1x8"
      - series: 'dkvs_gateway_ready{job="dkvs-gateway", instance="c:7101"}'
        values: "1 0x12"
      - series: 'up{job="dkvs-gateway", instance="d:7101"}'
        values: "0x13"
    alert_rule_test:
      - eval_time: 1m
        alertname: DkvsGatewayNoLeader
        exp_alerts:
          - exp_labels: { job: dkvs-gateway, instance: "c:7101", severity: critical }
            exp_annotations:
              summary: The gateway at c:7101 reaches no leader.
              description: Its /health/ready and its log say why. If the cluster is healthy, check the network and the certificates.
      - eval_time: 1m
        alertname: DkvsGatewayDown
        exp_alerts:
          - exp_labels: { job: dkvs-gateway, instance: "d:7101", severity: critical }
            exp_annotations:
              summary: The gateway at d:7101 does not answer.
              description: Its programs may have no database. See "journalctl -u dkvs-gateway" on that machine.
      - eval_time: 3m
        alertname: DkvsNodeDown
        exp_alerts: []

  # Gateway a can't reach n2 after its restart, which b can. No one reaches n3.
  - interval: 1m
    input_series:
      - series: 'dkvs_gateway_node_up{instance="a:7101", member="n1"}'
        values: 1x6
      - series: 'dkvs_gateway_node_up{instance="a:7101", member="n2"}'
        values: 1 0x5
      - series: 'dkvs_gateway_node_up{instance="b:7101", member="n2"}'
        values: 1 0x1 1x3
      - series: 'dkvs_gateway_node_up{instance="a:7101", member="n3"}'
        values: 0x6
      - series: 'dkvs_follower_up{node="n1", member="n2"}'
        values: 1x6
      - series: 'dkvs_follower_up{node="n1", member="n3"}'
        values: 0x6
    alert_rule_test:
      - eval_time: 2m
        alertname: DkvsGatewayLacksNode
        exp_alerts: []
      - eval_time: 4m
        alertname: DkvsGatewayLacksNode
        exp_alerts:
          - exp_labels: { instance: "a:7101", member: n2, severity: warning }
            exp_annotations:
              summary: The gateway at a:7101 does not reach n2.
              description: Its programs may fail when that node leads. Its log says why. Check DNS, the network and the certificates.

  # Gateway a has too many clients for long, and b in one burst.
  - interval: 1m
    input_series:
      - series: 'dkvs_gateway_clients{instance="a:7101"}'
        values: 90x12
      - series: 'dkvs_gateway_clients{instance="b:7101"}'
        values: 10x4 100 10x6
      - series: 'dkvs_gateway_clients_limit{instance="a:7101"}'
        values: 100x12
      - series: 'dkvs_gateway_clients_limit{instance="b:7101"}'
        values: 100x12
      - series: 'dkvs_gateway_refused_connections_total{instance="a:7101"}'
        values: 0x12
      - series: 'dkvs_gateway_refused_connections_total{instance="b:7101"}'
        values: 0x4 7x7
    alert_rule_test:
      - eval_time: 5m
        alertname: DkvsGatewayNearLimit
        exp_alerts:
          - exp_labels: { instance: "a:7101", severity: warning }
            exp_annotations:
              summary: The gateway at a:7101 has 90% of the clients that it accepts.
              description: Raise --max-clients, or look for programs that don't close their connections.
      - eval_time: 6m
        alertname: DkvsGatewayFull
        exp_alerts:
          - exp_labels: { instance: "b:7101", severity: critical }
            exp_annotations:
              summary: The gateway at b:7101 has refused clients at its limit.
              description: Raise --max-clients, or look for programs that don't close their connections.
      - eval_time: 12m
        alertname: DkvsGatewayFull
        exp_alerts: []

  # The daily backup of one machine is due, and succeeds after retries. The timer of the second machine has
  # stopped. The third has a recent backup, but later ones fail.
  - interval: 5m
    input_series:
      - series: 'dkvs_backup_success_timestamp_seconds{instance="daily"}'
        values: "-86400x5 1800x8"
      - series: 'dkvs_backup_unfinished{instance="daily"}'
        values: 1x5 0x8
      - series: 'dkvs_backup_success_timestamp_seconds{instance="stopped"}'
        values: "-90000x14"
      - series: 'dkvs_backup_unfinished{instance="stopped"}'
        values: 0x14
      - series: 'dkvs_backup_success_timestamp_seconds{instance="failing"}'
        values: "-21600x14"
      - series: 'dkvs_backup_unfinished{instance="failing"}'
        values: 1x14
    alert_rule_test:
      - eval_time: 25m
        alertname: DkvsBackupOld
        exp_alerts: []
      - eval_time: 65m
        alertname: DkvsBackupOld
        exp_alerts:
          - exp_labels: { instance: stopped, severity: warning }
            exp_annotations: &backup
              summary: The last backup is over a day old, or backups have failed for an hour.
              description: See "journalctl -u dkvs-backup", and check that dkvs-backup.timer is enabled.
          - exp_labels: { instance: failing, severity: warning }
            exp_annotations: *backup

  # A healthy installation without gateways, whose backups write no metrics, has no alert at all.
  - interval: 1m
    input_series:
      - series: 'up{job="dkvs", instance="n1:7100"}'
        values: 1x65
      - series: 'dkvs_has_leader{job="dkvs", node="n1"}'
        values: 1x65
      - series: 'up{job="dkvs-archive", instance="ops"}'
        values: 1x65
      - series: 'dkvs_archive_caught_up_timestamp_seconds{instance="ops"}'
        values: 0+60x65
      - series: 'dkvs_archive_copy_end_timestamp_seconds{instance="ops"}'
        values: 0+60x120
    promql_expr_test:
      - expr: count_over_time(ALERTS[65m])
        eval_time: 65m
        exp_samples: []
