global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - /etc/prometheus/rules/*.yaml

alerting:
  alertmanagers:
    - static_configs:
        - targets: [alertmanager:9093]

scrape_configs:
  # Every process of Feitian and the Temporal server, with the labels role, node, rack and instance. A metric that already has the label node keeps its value.
  - job_name: feitian
    honor_labels: true
    http_sd_configs:
      - url: http://shennong:9412/sd
        refresh_interval: 5s
    # Temporal's server exports some 15,000 samples, even in a small cluster. On a busy host, it needs more than 4 s for them.
    # The process of Feitian that runs it has the same role, but also a rack.
    relabel_configs:
      - { source_labels: [role, rack], regex: temporal;, target_label: __scrape_interval__, replacement: 10s }
      - { source_labels: [role, rack], regex: temporal;, target_label: __scrape_timeout__, replacement: 10s }
    # Of the metrics of Temporal's server and SDK, keeps those that the dashboards use. Remove these rules to keep all.
    metric_relabel_configs:
      - source_labels: [__name__]
        # Generated from dashboards/external-metrics.ts.
        regex: service_requests|service_error_with_type|service_latency_(bucket|sum|count)|persistence_requests|persistence_latency_(bucket|sum|count)|numshards_gauge|task_latency_queue_(bucket|sum|count)|temporal_workflow_task_schedule_to_start_latency_(bucket|sum|count)|temporal_workflow_task_execution_latency_(bucket|sum|count)|temporal_workflow_task_execution_failed|temporal_workflow_endtoend_latency_(bucket|sum|count)|temporal_activity_schedule_to_start_latency_(bucket|sum|count)|temporal_activity_execution_latency_(bucket|sum|count)|temporal_activity_execution_failed|temporal_worker_task_slots_used|temporal_worker_task_slots_available|temporal_sticky_cache_size|temporal_request|temporal_request_latency_(bucket|sum|count)|process_cpu_seconds_total|process_resident_memory_bytes|nodejs_eventloop_lag_p99_seconds
        target_label: __tmp_used
        replacement: used
      - source_labels: [__tmp_used, role, __name__]
        regex: ;(temporal;.*|.*;temporal_.*)
        action: drop
      - regex: __tmp_used
        action: labeldrop

  # Tells whether alerts reach people.
  - job_name: alertmanager
    static_configs:
      - targets: [alertmanager:9093]
        labels: { role: alertmanager }
