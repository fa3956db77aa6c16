# Cases that last days, which would take long at the interval of alerts_test.yml.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
- name: a merge warns every day, once, or never
  interval: 1h
  input_series:
  - {series: 'payledger_backup_merge_warning_timestamp_seconds{job="payledger",instance="a"}', values: '1x23 86400x23 172800x2'}
  - {series: 'payledger_backup_merge_warning_timestamp_seconds{job="payledger",instance="b"}', values: '1x50'}
  - {series: 'payledger_backup_merge_warning_timestamp_seconds{job="payledger",instance="c"}', values: '0x50'}
  alert_rule_test:
  - eval_time: 49h
    alertname: PayledgerBackupUnmerged
    exp_alerts: [{exp_labels: {job: payledger, instance: a, severity: ticket}, exp_annotations: {summary: "a: merging its backup keeps failing; the backup job's output has the cause"}}]
