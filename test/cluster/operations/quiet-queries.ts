/** Queries that may give nothing on the cluster of monitoring.test.ts, each with the reason: what they show did not happen there. */
export interface Quiet {
  dashboard: string;
  panel: string;
  /** Limits the entry to the panel's queries that contain this text. @default all */
  with?: string;
  reason: string;
}

const NO_FAILURE = 'nothing of this kind failed';
const NO_STREAMS = 'no service of the cluster has streams';
const NO_EXPIRY = 'no item expires; test/services/ots/metrics.test.ts has some that do';
const NO_TABLES = 'no job publishes a table or is late; data-states.test.ts and data-series.test.ts have those';
const TABLE_PANELS = [
  'Jobs late',
  'Tables late',
  'Tables with failed checks',
  'Tables with warnings',
  'Tables that are not on time',
  'Jobs by state',
  'Age, rows and checks',
  'Lag of mirrors',
  'Largest lags of mirrors',
];
const SHARED_DISK = 'the nodes share a disk; test/cluster/storage/auto-balance.test.ts has some with their own';
const NO_DEMAND = 'nothing waits for more hosts; test/cluster/scale/autoscaling.test.ts has tasks that do';
const DEMAND_PANELS = ['CPUs that wait for hosts', 'Memory that waits for hosts', 'GPUs that wait for hosts'];
const NO_GUEST = 'the cluster has no virtual machine or system container';
const GUEST_PANELS = [
  'Running',
  'Boots',
  'Processors',
  'Memory',
  'Disk requests',
  'Disk traffic',
  'Disk latency',
  'Disk waits',
  'Network',
  'Quotas',
];

export const QUIET_QUERIES: readonly Quiet[] = [
  { dashboard: 'Overview', panel: 'Events', reason: 'an alert becomes a record only where there is an Alertmanager' },
  { dashboard: 'Overview', panel: 'Calls', with: 'code!="OK"', reason: NO_FAILURE },
  ...TABLE_PANELS.map((panel) => ({ dashboard: 'Data', panel, reason: NO_TABLES })),
  { dashboard: 'Nodes', panel: 'Sick nodes and processes that hang', with: 'hangs', reason: NO_FAILURE },
  { dashboard: 'Pangu', panel: 'Refused and failed operations', reason: NO_FAILURE },
  { dashboard: 'Pangu', panel: 'Failed operations of chunk servers', reason: NO_FAILURE },
  { dashboard: 'Pangu', panel: 'Fill of nodes', reason: SHARED_DISK },
  { dashboard: 'Pangu', panel: 'Difference in fill', with: 'fill_ratio', reason: SHARED_DISK },
  { dashboard: 'Fuxi jobs', panel: 'Waiting for hosts', reason: NO_DEMAND },
  ...DEMAND_PANELS.map((panel) => ({ dashboard: 'Fuxi jobs', panel, with: 'label_demand', reason: NO_DEMAND })),
  { dashboard: 'Fuxi jobs', panel: 'Idle nodes', reason: 'each node runs a service; test/cluster/scale/autoscaling.test.ts has idle ones' },
  { dashboard: 'Kuafu', panel: 'Calls that failed', reason: NO_FAILURE },
  { dashboard: 'Kuafu', panel: 'Calls that were refused', reason: NO_FAILURE },
  { dashboard: 'Kuafu', panel: 'Messages of streams', reason: NO_STREAMS },
  { dashboard: 'Kuafu', panel: 'Senders that wait for credit', reason: NO_STREAMS },
  { dashboard: 'Kuafu', panel: 'Waiting for credit', reason: NO_STREAMS },
  { dashboard: 'Zhongkui', panel: 'Refused calls', reason: NO_FAILURE },
  { dashboard: 'Zhongkui', panel: 'Rejected credentials', reason: NO_FAILURE },
  { dashboard: 'Zhongkui', panel: 'Refusals by service', reason: NO_FAILURE },
  { dashboard: 'Zhongkui', panel: 'Refusals by method', reason: NO_FAILURE },
  { dashboard: 'Dayu', panel: 'Unhealthy instances', reason: NO_FAILURE },
  { dashboard: 'Dayu', panel: 'Failed instances', reason: NO_FAILURE },
  { dashboard: 'Dayu', panel: 'Restarts', reason: NO_FAILURE },
  { dashboard: 'Dayu', panel: 'Requests that failed', reason: NO_FAILURE },
  { dashboard: 'Dayu', panel: 'Requests under way and retries', with: 'retries', reason: NO_FAILURE },
  { dashboard: 'OTS', panel: 'Age of expired items', reason: NO_EXPIRY },
  { dashboard: 'Databases', panel: 'Lag of standbys', reason: 'the database has one instance' },
  ...GUEST_PANELS.map((panel) => ({ dashboard: 'VMs and containers', panel, reason: NO_GUEST })),
  { dashboard: 'Temporal', panel: 'Failures', with: 'workflow_task', reason: 'no step of a workflow failed' },
  { dashboard: 'Temporal', panel: 'Errors', reason: NO_FAILURE },
];

/** Series that alerts go by, and that this cluster does not have, each with the reason. */
export const QUIET_SERIES: Readonly<Record<string, string>> = {
  feitian_rds_lag_bytes: 'the database has one instance',
  'feitian_job_unresolved{problem="late"}': NO_TABLES,
  'feitian_table_state_since_timestamp_seconds{state="late"}': NO_TABLES,
  ...Object.fromEntries(
    ['paused', 'waiting', 'stale'].map((state) => [
      `feitian_job_state_since_timestamp_seconds{state="${state}"}`,
      'no job has this state; data-states.test.ts has one',
    ]),
  ),
  feitian_ecs_wanted: NO_GUEST,
  feitian_ecs_running: NO_GUEST,
  feitian_ecs_disk_wait_seconds: NO_GUEST,
  feitian_ecs_boots_total: NO_GUEST,
  feitian_ots_oldest_expired_timestamp_seconds: NO_EXPIRY,
  feitian_process_hangs: 'no process hangs; remedies.suite.ts has one that does',
  'feitian_process_hangs{role="agent"}': 'only hosts have agents',
  'feitian_router_requests_total{ status=~"5xx"}': NO_FAILURE,
};
