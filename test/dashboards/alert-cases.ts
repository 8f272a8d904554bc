import { DATA_ALERT_CASES } from './data-alert-cases.ts';
import { ECS_ALERT_CASES } from './ecs-alert-cases.ts';
import { HOSTS_ALERT_CASES } from './hosts-alert-cases.ts';

/** When each alert fires and when it is silent, as `promtool test rules` plays it: series with a value every 15 s, and what fires at a given time. */
export interface AlertCase {
  /** A sentence that begins with the alert. */
  title: string;
  alert: string;
  /** Name and labels, and values in promtool's notation: `1x8` is 1 and eight times the same, `0+1x8` counts up, `_x8` is nothing. */
  series: Record<string, string>;
  at: string;
  /** The time between two evaluations. promtool's series expire after 5 minutes. @default '15s' */
  every?: string;
  /** The labels of what fires, without `alertname` and `severity`; empty: silence. */
  fires: Record<string, string>[];
}

const NODE = 'feitian_node_up{node="node-2", rack="rack-b"}';
const undelivered = (integration: string) => `alertmanager_notifications_failed_total{integration="${integration}", instance="a:1"}`;
const disk = (kind: string) => `feitian_node_disk_bytes{node="node-1", kind="${kind}"}`;
const BACKUP_AGE = 'feitian_backup_age_seconds{role="worker", instance="w:1"}';
const BACKUP_INTERVAL = 'feitian_backup_interval_seconds{role="worker", instance="w:1"}';
const BACKUP_FAILED = 'feitian_backup_failed{role="worker", instance="w:1"}';
const instances = (state: string) =>
  `feitian_dayu_instances{application="shop", service="web", version="1.0.0", state="${state}", node="node-1"}`;
const RESTARTS = 'feitian_dayu_restarts_total{application="shop", service="web", node="node-1"}';
const VOLUME = 'feitian_dayu_volume_copy_failed{application="shop", service="web", volume="1/data", node="node-1"}';
const ROLLOUT = 'feitian_dayu_rollout_age_seconds{application="web", version="2.0.0", workflow_id="rollout-web", instance="m:1"}';

const s3Requests = (status: string) => `feitian_oss_requests_total{action="GetObject", status="${status}", instance="o:1"}`;
const queries = (result: string) => `feitian_odps_queries_total{result="${result}", instance="q:1"}`;
const sqlConnections = 'feitian_odps_used_share{what="connections", instance="q:1"}';
const quota = (bucket: string) => `feitian_oss_bucket_quota_share{bucket="${bucket}", instance="o:1"}`;

const tableRequests = (status: string) => `feitian_ots_requests_total{action="PutItem", status="${status}", instance="t:1"}`;
const limited = (name: string) => `feitian_ots_limited_requests_total{kind="table", name="${name}", instance="t:1"}`;
const unfilled = (index: string, instance = 't:1') => `feitian_ots_index_unfilled{table="carts", index="${index}", instance="${instance}"}`;
const expiredAt = (table: string) => `feitian_ots_oldest_expired_timestamp_seconds{table="${table}", instance="t:1"}`;

const ofShop = (metric: string, more = '') => `feitian_rds_${metric}{database="shop", node="node-1"${more}}`;
const SHOP = [{ database: 'shop' }];

/** An alert about databases: the series with which it fires after a quarter of an hour, and those with which it does not. */
const databaseCases = (
  alert: string,
  bad: AlertCase['series'],
  good: AlertCase['series'],
  fires: AlertCase['fires'] = SHOP,
): AlertCase[] => [
  { title: 'fires for the database that has this trouble', alert, series: bad, at: '15m', fires },
  { title: 'is silent just short of it', alert, series: good, at: '15m', fires: [] },
];

const WEB = 'application="shop", service="web"';
const routed = (status: string) => `feitian_router_requests_total{${WEB}, version="1", status="${status}"}`;
const durations = (part: string) => `feitian_router_request_duration_seconds_${part}{${WEB}}`;
const SHOP_WEB = [{ application: 'shop', service: 'web' }];
const HANGS = { role: 'tubo', node: 'node-1', host: 'm1', pid: '7' };
const SICK = 'feitian_fuxi_node_sick{node="node-1"}';
const CHECK = 'feitian_pangu_disk_check_seconds{node="node-1", disk="/a"}';
const hangs = 'feitian_process_hangs{role="tubo", node="node-1", host="m1", pid="7"}';
const busy = { [routed('2xx')]: '0+100x120', [durations('count')]: '0+100x120' };

export const ALERT_CASES: readonly AlertCase[] = [
  ...databaseCases(
    'DatabaseDown',
    { [ofShop('instances_wanted')]: '1x60' },
    { [ofShop('instances_wanted')]: '3x60', [ofShop('primary')]: '1x57 0 0 0' },
  ),
  ...databaseCases(
    'DatabaseStandbyMissing',
    { [ofShop('instances_wanted')]: '3x60', [ofShop('standbys')]: '1x60' },
    { [ofShop('instances_wanted')]: '3x60', [ofShop('standbys')]: '2x52 1x7' },
  ),
  ...databaseCases(
    'DatabaseStandbyLags',
    { [ofShop('lag_bytes', ', standby="node-2"')]: '100000000x60' },
    { [ofShop('lag_bytes', ', standby="node-2"')]: '60000000x60' },
    [{ database: 'shop', standby: 'node-2' }],
  ),
  ...databaseCases('DatabaseAlmostFull', { [ofShop('disk_level')]: '1x60' }, { [ofShop('disk_level')]: '0x60' }),
  ...databaseCases('DatabaseFull', { [ofShop('disk_level')]: '2x60' }, { [ofShop('disk_level')]: '1x60' }),
  ...databaseCases('DatabaseConnectionsFull', { [ofShop('connections_share')]: '0.95x60' }, { [ofShop('connections_share')]: '0.9x60' }),
  ...databaseCases('DatabaseSlow', { [ofShop('slow_statements_total')]: '0+5x60' }, { [ofShop('slow_statements_total')]: '0+2x60' }),
  ...databaseCases(
    'DatabaseBackupFailing',
    { [ofShop('backup_failing')]: '1x60' },
    { [ofShop('backup_failing')]: '0x60', [ofShop('backup_age_seconds')]: '90000x60' },
  ),
  ...databaseCases(
    'DatabaseCommitsCancelled',
    { [ofShop('cancelled_waits_total')]: '0x50 1x9' },
    { [ofShop('cancelled_waits_total')]: '3x60' },
  ),
  {
    title: 'fires when one of fifty requests fails',
    alert: 'ObjectStorageFailing',
    series: { [s3Requests('2xx')]: '0+98x40', [s3Requests('5xx')]: '0+2x40' },
    at: '10m',
    fires: [{}],
  },
  {
    title: 'is silent about mistakes of clients',
    alert: 'ObjectStorageFailing',
    series: { [s3Requests('2xx')]: '0+1x40', [s3Requests('4xx')]: '0+9x40', [s3Requests('5xx')]: '0x40' },
    at: '10m',
    fires: [],
  },
  {
    title: 'fires for the bucket that is almost full',
    alert: 'BucketAlmostFull',
    series: { [quota('photos')]: '0.95x20', [quota('books')]: '0.5x20' },
    at: '4m',
    fires: [{ bucket: 'photos' }],
  },
  { title: 'is silent before', alert: 'BucketAlmostFull', series: { [quota('photos')]: '0.9x20' }, at: '4m', fires: [] },
  {
    title: 'fires when two of a hundred requests fail',
    alert: 'TablesFailing',
    series: { [tableRequests('2xx')]: '0+98x40', [tableRequests('5xx')]: '0+2x40' },
    at: '10m',
    fires: [{}],
  },
  {
    title: 'is silent about conditions that do not hold, and requests that are not valid',
    alert: 'TablesFailing',
    series: { [tableRequests('2xx')]: '0+1x40', [tableRequests('4xx')]: '0+9x40', [tableRequests('5xx')]: '0x40' },
    at: '10m',
    fires: [],
  },
  {
    title: 'fires for the limit that keeps refusing',
    alert: 'TableRequestsLimited',
    series: { [limited('carts')]: '0+5x80', [limited('prices')]: '7x80' },
    at: '20m',
    fires: [{ kind: 'table', name: 'carts' }],
  },
  {
    title: 'is silent about a burst every five minutes',
    alert: 'TableRequestsLimited',
    series: { [limited('carts')]: '0x19 900x19 1800x19 2700x19 3600x19' },
    at: '20m',
    fires: [],
  },
  {
    title: 'fires after an hour, also if the front was restarted meanwhile',
    alert: 'IndexNotFilled',
    series: { [unfilled('by-day')]: '1x120 stale', [unfilled('by-day', 't:2')]: '_x124 1x140', [unfilled('by-user')]: '0x264' },
    at: '65m',
    fires: [{ table: 'carts', index: 'by-day' }],
  },
  {
    title: 'is silent about two indexes that take 40 minutes each',
    alert: 'IndexNotFilled',
    series: { [unfilled('by-day')]: '1x160 0x160', [unfilled('by-user')]: '_x160 1x160' },
    at: '75m',
    fires: [],
  },
  {
    title: 'fires for the table whose oldest expired item stays',
    alert: 'ExpiredItemsStay',
    series: { [expiredAt('carts')]: '1x160', [expiredAt('sessions')]: '0+15x160' },
    at: '35m',
    fires: [{ table: 'carts' }],
  },
  {
    title: 'is silent about items that had expired long before they were written',
    alert: 'ExpiredItemsStay',
    series: { [expiredAt('carts')]: '-9000000+7x160', [expiredAt('sessions')]: '_x130 -9000000x30' },
    at: '35m',
    fires: [],
  },
  {
    title: 'fires when one of ten queries fails',
    alert: 'SqlFailing',
    series: { [queries('done')]: '0+9x40', [queries('Internal')]: '0+1x40' },
    at: '10m',
    fires: [{}],
  },
  {
    title: 'is silent about mistakes of users',
    alert: 'SqlFailing',
    series: { [queries('done')]: '0+1x40', [queries('InvalidSql')]: '0+9x40', [queries('Internal')]: '0x40' },
    at: '10m',
    fires: [],
  },
  {
    title: 'is silent about a single failure',
    alert: 'SqlFailing',
    series: { [queries('done')]: '0x40', [queries('Internal')]: '0x20 1x20' },
    at: '8m',
    fires: [],
  },
  {
    title: 'fires when few connections are left',
    alert: 'SqlConnectionsFull',
    series: { [sqlConnections]: '0.95x20' },
    at: '4m',
    fires: [{ instance: 'q:1' }],
  },
  {
    title: 'is silent while half of them are free',
    alert: 'SqlConnectionsFull',
    series: { [sqlConnections]: '0.5x20' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires when mail cannot be delivered',
    alert: 'MessagesNotSent',
    series: { [undelivered('email')]: '0x8 1x8', [undelivered('webhook')]: '0x16' },
    at: '3m',
    fires: [{ integration: 'email' }],
  },
  { title: 'is silent when all arrives', alert: 'MessagesNotSent', series: { [undelivered('email')]: '3x16' }, at: '3m', fires: [] },
  {
    title: 'fires when a node stays unregistered',
    alert: 'NodeDown',
    series: { [NODE]: '1x4 0x8' },
    at: '2m',
    fires: [{ node: 'node-2', rack: 'rack-b' }],
  },
  { title: 'is silent while a node restarts', alert: 'NodeDown', series: { [NODE]: '1x4 0 1x8' }, at: '1m15s', fires: [] },
  { title: 'ends when a node has left for good', alert: 'NodeDown', series: { [NODE]: '0x8 stale' }, at: '3m', fires: [] },
  {
    title: 'fires when a disk has seen a later state than the database',
    alert: 'StorageMismatch',
    series: {
      'feitian_pangu_storage_misfits{part="disks", instance="m:1"}': '0x4 2x4',
      'feitian_pangu_storage_misfits{part="nuwa", instance="m:1"}': '0x8',
    },
    at: '2m',
    fires: [{ part: 'disks' }],
  },
  {
    title: 'is silent when all parts fit',
    alert: 'StorageMismatch',
    series: { 'feitian_pangu_storage_misfits{part="disks", instance="m:1"}': '0x8' },
    at: '2m',
    fires: [],
  },
  {
    title: 'fires when the database does not know many chunks of a node',
    alert: 'UnknownChunks',
    series: { 'feitian_pangu_unknown_chunks{node="node-1", instance="m:1"}': '0x4 80x4' },
    at: '2m',
    fires: [{ node: 'node-1' }],
  },
  {
    title: 'is silent when all chunks are known',
    alert: 'UnknownChunks',
    series: { 'feitian_pangu_unknown_chunks{node="node-1", instance="m:1"}': '0x8' },
    at: '2m',
    fires: [],
  },
  {
    title: 'fires when a process does not answer for a minute',
    alert: 'ProcessDown',
    series: { 'up{job="feitian", role="worker", instance="w:1"}': '1x4 0x12' },
    at: '3m',
    fires: [{ job: 'feitian', role: 'worker', instance: 'w:1' }],
  },
  {
    title: 'is silent about a process that is no longer registered',
    alert: 'ProcessDown',
    series: { 'up{job="feitian", role="worker", instance="w:1"}': '1x4 0x2 stale' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires when the line of an hour ends at an empty disk',
    alert: 'DiskFilling',
    // 40 GB, and 2.4 MB less each second: after an hour and a half 27 GB, and in four hours more 35 GB would be gone.
    series: { [disk('free')]: '40e9-36e6x400', [disk('total')]: '100e9x400' },
    at: '90m',
    fires: [{ node: 'node-1', kind: 'free' }],
  },
  {
    title: 'is silent about a disk that fills quickly and has room for long',
    alert: 'DiskFilling',
    series: { [disk('free')]: '90e9-75e6x400', [disk('total')]: '100e9x400' },
    at: '90m',
    fires: [],
  },
  {
    title: 'is silent about a disk that is fuller than half and stays so',
    alert: 'DiskFilling',
    series: { [disk('free')]: '40e9x400', [disk('total')]: '100e9x400' },
    at: '90m',
    fires: [],
  },
  {
    title: 'fires below a twentieth',
    alert: 'DiskAlmostFull',
    series: { [disk('free')]: '4e9x20', [disk('total')]: '100e9x20' },
    at: '3m',
    fires: [{ node: 'node-1' }],
  },
  {
    title: 'fires above a twentieth when a small disk is close to its reserve',
    alert: 'DiskAlmostFull',
    series: { [disk('free')]: '1.1e9x20', [disk('total')]: '10e9x20', [disk('reserve')]: '1e9x20' },
    at: '3m',
    fires: [{ node: 'node-1' }],
  },
  {
    title: 'is silent above a twentieth',
    alert: 'DiskAlmostFull',
    series: { [disk('free')]: '6e9x20', [disk('total')]: '100e9x20', [disk('reserve')]: '2e9x20' },
    at: '3m',
    fires: [],
  },
  {
    title: 'fires when a disk of a chunk server has been out for a minute, and says which node to go to',
    alert: 'DiskOut',
    series: {
      'feitian_pangu_disks{node="node-1", state="failed", instance="c:1"}': '0x4 1x10',
      'feitian_pangu_disks{node="node-1", state="healthy", instance="c:1"}': '2x4 1x10',
      'feitian_pangu_disks{node="node-2", state="missing", instance="c:2"}': '0x14',
    },
    at: '3m',
    fires: [{ node: 'node-1', state: 'failed' }],
  },
  {
    title: 'is silent while all disks are used',
    alert: 'DiskOut',
    series: { 'feitian_pangu_disks{node="node-1", state="retiring", instance="c:1"}': '1x14' },
    at: '3m',
    fires: [],
  },
  {
    title: 'fires once, though two masters tell it, when chunks lack copies for ten minutes',
    alert: 'ChunksUnderReplicated',
    series: {
      'feitian_pangu_chunks_under_replicated{instance="m:1"}': '3x60',
      'feitian_pangu_chunks_under_replicated{instance="m:2"}': '3x60',
    },
    at: '12m',
    fires: [{}],
  },
  {
    title: 'is silent when the copies are made within ten minutes',
    alert: 'ChunksUnderReplicated',
    series: { 'feitian_pangu_chunks_under_replicated{instance="m:1"}': '3x30 0x30' },
    at: '12m',
    fires: [],
  },
  {
    title: 'fires when chunks cannot be read for a minute',
    alert: 'ChunksUnavailable',
    series: { 'feitian_pangu_chunks_unavailable{instance="m:1"}': '0x4 2x10' },
    at: '3m',
    fires: [{}],
  },
  {
    title: 'is silent while all chunks can be read',
    alert: 'ChunksUnavailable',
    series: { 'feitian_pangu_chunks_unavailable{instance="m:1"}': '0x20' },
    at: '3m',
    fires: [],
  },
  ...DATA_ALERT_CASES,
  {
    title: 'fires when an instance stays unhealthy',
    alert: 'ServiceUnhealthy',
    series: { [instances('healthy')]: '2x20', [instances('unhealthy')]: '1x20' },
    at: '4m',
    fires: [{ application: 'shop', service: 'web' }],
  },
  {
    title: 'is silent during one deployment after the other',
    alert: 'ServiceUnhealthy',
    series: { [instances('starting')]: '1 stale _ '.repeat(10), [instances('stopping')]: '_ 1 stale '.repeat(10) },
    at: '6m',
    fires: [],
  },
  {
    title: 'fires for an instance that never gets through its start',
    alert: 'ServiceUnhealthy',
    series: { [instances('starting')]: '1x20' },
    at: '4m',
    fires: SHOP_WEB,
  },
  {
    title: 'fires when a tenth of the requests fails',
    alert: 'ServiceFailing',
    series: { ...busy, [routed('5xx')]: '0+10x40' },
    at: '3m',
    fires: SHOP_WEB,
  },
  {
    title: 'is silent after one burst of errors',
    alert: 'ServiceFailing',
    series: { ...busy, [routed('5xx')]: '0x8 500x40' },
    at: '3m45s',
    fires: [],
  },
  {
    title: 'is silent for a single error of a quiet service',
    alert: 'ServiceFailing',
    series: { [routed('5xx')]: '0+0.25x40' },
    at: '5m',
    fires: [],
  },
  {
    title: 'fires when a quick service becomes slow',
    alert: 'ServiceSlow',
    series: { ...busy, [durations('sum')]: '0+10x79 800+200x40' },
    at: '27m',
    fires: SHOP_WEB,
  },
  {
    title: 'is silent for a service that was always slow',
    alert: 'ServiceSlow',
    series: { ...busy, [durations('sum')]: '0+200x120' },
    at: '27m',
    fires: [],
  },
  { title: 'fires and names the process', alert: 'ProcessHangs', series: { [hangs]: '1x8' }, at: '1m', fires: [HANGS] },
  { title: 'is silent for a process that goes on by itself', alert: 'ProcessHangs', series: { [hangs]: '1 stale' }, at: '30s', fires: [] },
  {
    title: 'fires for a node that fails again after each rest',
    alert: 'NodeSick',
    series: { [SICK]: `0x20 ${'1x3 0 '.repeat(8)}` },
    at: '12m',
    fires: [{ node: 'node-1' }],
  },
  { title: 'is silent after one rest', alert: 'NodeSick', series: { [SICK]: '0x20 1x3 0x20' }, at: '8m', fires: [] },
  {
    title: 'fires for a disk that stays slow',
    alert: 'DiskSlow',
    series: { [CHECK]: '3x40' },
    at: '6m',
    fires: [{ node: 'node-1', disk: '/a' }],
  },
  { title: 'is silent for a disk that is busy for a while', alert: 'DiskSlow', series: { [CHECK]: '3x12 0.3x28' }, at: '6m', fires: [] },
  {
    title: 'is silent while an instance starts',
    alert: 'ServiceUnhealthy',
    series: { [instances('starting')]: '1x4 stale', [instances('healthy')]: '_x4 1x16' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires when a service ends again and again',
    alert: 'ServiceCrashing',
    series: { [RESTARTS]: '0+1x40' },
    at: '5m',
    fires: [{ application: 'shop', service: 'web' }],
  },
  { title: 'is silent after two restarts', alert: 'ServiceCrashing', series: { [RESTARTS]: '0x4 1x4 2x40' }, at: '10m', fires: [] },
  {
    title: 'fires when copies of a volume keep failing',
    alert: 'VolumeNotCopied',
    series: { [VOLUME]: '0x4 1x40' },
    at: '8m',
    fires: [{ application: 'shop', service: 'web', volume: '1/data' }],
  },
  { title: 'is silent when the next copy succeeds', alert: 'VolumeNotCopied', series: { [VOLUME]: '0x4 1x4 0x40' }, at: '8m', fires: [] },
  {
    title: 'fires after half an hour and names the workflow',
    alert: 'RolloutStuck',
    series: { [ROLLOUT]: '0+15x160' },
    at: '31m',
    fires: [{ application: 'web', version: '2.0.0', workflow_id: 'rollout-web' }],
  },
  { title: 'is silent before', alert: 'RolloutStuck', series: { [ROLLOUT]: '0+15x160' }, at: '29m', fires: [] },
  { title: 'ends with the rollout', alert: 'RolloutStuck', series: { [ROLLOUT]: '0+15x130 stale' }, at: '40m', fires: [] },
  {
    title: 'fires when two backups in a row are missing',
    alert: 'BackupTooOld',
    series: { [BACKUP_AGE]: '7200+15x12', [BACKUP_INTERVAL]: '3600x12' },
    at: '2m',
    fires: [{}],
  },
  {
    title: 'is silent while only one is',
    alert: 'BackupTooOld',
    series: { [BACKUP_AGE]: '6000+15x12', [BACKUP_INTERVAL]: '3600x12' },
    at: '2m',
    fires: [],
  },
  { title: 'fires when the last backup failed', alert: 'BackupFailed', series: { [BACKUP_FAILED]: '0x2 1x4' }, at: '1m', fires: [{}] },
  { title: 'ends with the next good one', alert: 'BackupFailed', series: { [BACKUP_FAILED]: '1x2 0x4' }, at: '1m', fires: [] },
  {
    title: 'fires when no server leads',
    alert: 'NuwaWithoutLeader',
    series: { 'feitian_nuwa_leader{instance="n:1"}': '1x4 0x8', 'feitian_nuwa_leader{instance="n:2"}': '0x12' },
    at: '2m30s',
    fires: [{}],
  },
  {
    title: 'fires when nobody tells of a leader at all',
    alert: 'NuwaWithoutLeader',
    series: { 'up{job="feitian", role="worker", instance="w:1"}': '1x12' },
    at: '2m30s',
    fires: [{}],
  },
  {
    title: 'is silent when another takes over',
    alert: 'NuwaWithoutLeader',
    series: { 'feitian_nuwa_leader{instance="n:1"}': '1x4 0x8', 'feitian_nuwa_leader{instance="n:2"}': '0x4 1x8' },
    at: '2m30s',
    fires: [],
  },
  {
    title: 'fires once, by the name of the server, though an old leader tells it too',
    alert: 'NuwaServerDown',
    series: {
      'feitian_nuwa_peer_active{peer="nuwa-2", instance="n:1"}': '1x4 0x8',
      'feitian_nuwa_peer_active{peer="nuwa-3", instance="n:1"}': '1x12',
    },
    at: '2m30s',
    fires: [{ peer: 'nuwa-2' }],
  },
  {
    title: 'is silent while a server restarts',
    alert: 'NuwaServerDown',
    series: { 'feitian_nuwa_peer_active{peer="nuwa-2", instance="n:1"}': '1x4 0x2 1x6' },
    at: '1m45s',
    fires: [],
  },
  {
    title: 'fires at once',
    alert: 'NuwaUnwritable',
    series: { 'feitian_nuwa_writable{instance="n:1"}': '1x4 0x4', 'feitian_nuwa_writable{instance="n:2"}': '1x8' },
    at: '1m15s',
    fires: [{ instance: 'n:1' }],
  },
  {
    title: 'is silent while all can write',
    alert: 'NuwaUnwritable',
    series: { 'feitian_nuwa_writable{instance="n:1"}': '1x8' },
    at: '1m15s',
    fires: [],
  },
  {
    title: 'fires when the third snapshot in a row failed',
    alert: 'NuwaSnapshotsFail',
    series: {
      'feitian_nuwa_snapshot_failures{instance="n:1"}': '0x4 1x4 2x4 3x4',
      'feitian_nuwa_snapshot_failures{instance="n:2"}': '0x16',
    },
    at: '4m',
    fires: [{ instance: 'n:1' }],
  },
  {
    title: 'is silent about one that failed, and after one that was made',
    alert: 'NuwaSnapshotsFail',
    series: {
      'feitian_nuwa_snapshot_failures{instance="n:1"}': '0x4 1x4 2x4 3x4 0x4',
      'feitian_nuwa_snapshot_failures{instance="n:2"}': '0x4 1x16',
    },
    at: '5m15s',
    fires: [],
  },
  {
    title: 'fires for a member that answers and falls behind',
    alert: 'NuwaFollowerLags',
    series: {
      'feitian_nuwa_peer_lag_entries{peer="nuwa-3", instance="n:1"}': '10+9000x16',
      'feitian_nuwa_peer_active{peer="nuwa-3", instance="n:1"}': '1x16',
    },
    at: '4m',
    fires: [{ peer: 'nuwa-3' }],
  },
  {
    title: 'is silent about one that is down, which is another alert, and about one that catches up',
    alert: 'NuwaFollowerLags',
    series: {
      'feitian_nuwa_peer_lag_entries{peer="nuwa-2", instance="n:1"}': '20000+9000x16',
      'feitian_nuwa_peer_active{peer="nuwa-2", instance="n:1"}': '0x16',
      'feitian_nuwa_peer_lag_entries{peer="nuwa-3", instance="n:1"}': '20000-5000x4 0x12',
      'feitian_nuwa_peer_active{peer="nuwa-3", instance="n:1"}': '1x16',
    },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires for the process that does not hear from Nuwa',
    alert: 'RevocationsStale',
    series: {
      'feitian_zhongkui_revocations_age_seconds{role="pangu-master", instance="m:1"}': '5+15x12',
      'feitian_zhongkui_revocations_age_seconds{role="worker", instance="w:1"}': '5x12',
    },
    at: '1m30s',
    fires: [{ role: 'pangu-master', instance: 'm:1' }],
  },
  {
    title: 'is silent while Nuwa elects',
    alert: 'RevocationsStale',
    series: { 'feitian_zhongkui_revocations_age_seconds{role="worker", instance="w:1"}': '5 20 35 4x8' },
    at: '45s',
    fires: [],
  },
  {
    title: 'fires two days before the end',
    alert: 'TokenExpiring',
    series: { 'feitian_zhongkui_token_remaining_seconds{role="worker", instance="w:1"}': '172860-15x20' },
    at: '4m',
    fires: [{ role: 'worker', instance: 'w:1' }],
  },
  {
    title: 'is silent about one that is replaced in time',
    alert: 'TokenExpiring',
    series: { 'feitian_zhongkui_token_remaining_seconds{role="worker", instance="w:1"}': '1296000x10 2592000x10' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires hours before the end',
    alert: 'CertificateExpiring',
    series: { 'feitian_zhongkui_certificate_remaining_seconds{role="tubo", node="node-1", instance="t:1"}': '14460-15x20' },
    at: '4m',
    fires: [{ role: 'tubo', node: 'node-1', instance: 't:1' }],
  },
  {
    title: 'is silent about one that is renewed when a third is left',
    alert: 'CertificateExpiring',
    series: { 'feitian_zhongkui_certificate_remaining_seconds{role="tubo", node="node-1", instance="t:1"}': '28800x10 86400x10' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires when no master controls',
    alert: 'HealingStopped',
    series: { 'feitian_pangu_control{instance="m:1"}': '0x20', 'feitian_pangu_control{instance="m:2"}': '1x4 0x16' },
    at: '4m',
    fires: [{}],
  },
  {
    title: 'is silent while control goes from one master to another',
    alert: 'HealingStopped',
    series: { 'feitian_pangu_control{instance="m:1"}': '1x4 0x16', 'feitian_pangu_control{instance="m:2"}': '0x6 1x14' },
    at: '4m',
    fires: [],
  },
  {
    title: 'fires when bytes wait and nothing moves',
    alert: 'NodesUnbalanced',
    series: {
      'feitian_pangu_balance_pending_bytes{instance="w:1"}': '5000x1600',
      'feitian_pangu_replicas_moved_total{instance="m:1"}': '7x1600',
    },
    at: '370m',
    fires: [{}],
  },
  {
    title: 'is silent during a long balance',
    alert: 'NodesUnbalanced',
    series: {
      'feitian_pangu_balance_pending_bytes{instance="w:1"}': '5000x1600',
      'feitian_pangu_replicas_moved_total{instance="m:1"}': '0+1x1600',
    },
    at: '370m',
    fires: [],
  },
  {
    title: 'fires when scrubbing found something',
    alert: 'ChunksDamaged',
    series: { 'feitian_pangu_scrub_bad_total{node="node-3", instance="c:3"}': '0x8 1x20' },
    at: '5m',
    fires: [{ node: 'node-3', instance: 'c:3' }],
  },
  {
    title: 'is silent about what was found before',
    alert: 'ChunksDamaged',
    series: { 'feitian_pangu_scrub_bad_total{node="node-3", instance="c:3"}': '3x400' },
    at: '90m',
    fires: [],
  },
  ...ECS_ALERT_CASES,
  ...HOSTS_ALERT_CASES,
];
