route:
  receiver: shennong
  group_by: [alertname]
  # Long enough to group alerts with the same cause.
  group_wait: 1s
  group_interval: 5s
  repeat_interval: 4h
  routes:
    # Alerts about jobs and tables can come in thousands. The interval is also the time that their delivery may take, if it is over 10 s.
    - matchers: ['team=~".+"']
      group_interval: 30s

receivers:
  - name: shennong
    webhook_configs:
      - url: http://shennong:9412/alerts
        send_resolved: true
