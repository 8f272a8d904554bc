/**
 * Who may use each verb of `feitian` on a secure cluster. test/cluster/teams/verbs.test.ts runs the rows in order, so later rows use what earlier ones made. All
 * things of the team `sales` have "tulip" in their names. Callers without a key, or with a revoked one, are refused unless a row is `open`.
 */
export interface Row {
  /**
   * - `team`: for members of `sales` and the administrator. Another team is refused, or told that the thing does not exist.
   * - `filtered`: for every key, but another team sees nothing of `sales`.
   * - `anyKey`: the same, and the output need not name anything of `sales`.
   * - `admin`: only for the administrator.
   * - `open`: needs no key, and shows nothing of `sales`.
   */
  access: 'team' | 'filtered' | 'anyKey' | 'admin' | 'open';
  line: string;
  /** The error of the first allowed caller, where success would be costly. */
  error?: RegExp | undefined;
}

/** The test terminates the workflow of a row with this error, as soon as the gate has let it start. It may fail by itself before that. */
export const TERMINATED = /terminated|^feitian: [A-Z]\w+: /m;

const rowsOf =
  (access: Row['access']) =>
  (...lines: (string | [string, RegExp])[]): Row[] =>
    lines.map((each) => (typeof each === 'string' ? { access, line: each } : { access, line: each[0], error: each[1] }));
const [team, filtered, anyKey, admin, open] = [rowsOf('team'), rowsOf('filtered'), rowsOf('anyKey'), rowsOf('admin'), rowsOf('open')];
const terminated = (...lines: string[]): [string, RegExp][] => lines.map((line) => [line, TERMINATED]);

const D = '/teams/sales';
const DAY = '--from 2026-01-01 --to 2026-01-01';

const files: Row[] = [
  ...team(
    `fs put tulip.csv ${D}/tulip.csv`,
    `fs get ${D}/tulip.csv got.csv`,
    `fs cp ${D}/tulip.csv ${D}/tulip-copy`,
    ...['cat', 'tail', 'stat', 'setrep 1'].map((verb) => `fs ${verb} ${D}/tulip.csv`),
    ...['ls', 'du', 'quota ls'].map((verb) => `fs ${verb} ${D}`),
    `fs mkdir ${D}/tulips`,
    `fs mv ${D}/tulip-copy ${D}/tulip-moved`,
    [`fs clone ${D}/tulip.csv ${D}/tulip-clone`, /random/],
    `fs attr set ${D}/tulip.csv a=tulip`,
    `fs attr ls ${D}/tulip.csv`,
    `fs attr get ${D}/tulip.csv a`,
    `fs attr rm ${D}/tulip.csv a`,
    `fs rm ${D}/tulip-moved`,
  ),
  ...admin(
    'fs trash ls',
    `fs trash restore /.trash/user:ann/*${D}/tulip-moved`,
    'fs trash empty --user user/ann',
    `fs locate ${D}/tulip.csv`,
    `fs quota set ${D} --files 10000`,
    `fs quota clear ${D}`,
    `fs chown bob ${D}/tulips`,
    `fs fsck ${D}`,
    ...['df', 'quota check', 'trash retention 2d', 'ledger', 'adopt', 'balance', 'repair', 'healing', 'undrain node-1'].map(
      (verb) => `fs ${verb}`,
    ),
    ['fs drain node-9', /no chunk server/],
  ),
];

const jobs: Row[] = [
  ...team(
    'connection set tulip --group sales --slots 2 --no-check',
    'connection list --group sales',
    'connection remove tulip --group sales',
  ),
  ...team('secret set TULIP --group sales', 'secret list --group sales', 'secret remove TULIP --group sales'),
  ...open('job plan plain.json'),
  ...team(
    'job submit job.json --id tulip-done --wait',
    ...['status', 'watch', 'logs', 'trace', 'run-again'].map((verb) => `job ${verb} tulip-done`),
    ['job debug tulip-done t', /not a Python or TypeScript function/],
    ['job retry tulip-done', /has succeeded/],
    `lineage ${D}/tulip-out`,
    'job submit job.json --id tulip-trial --trial --wait',
    ...['diff', 'promote', 'undo'].map((verb) => `job ${verb} tulip-trial`),
    'job submit waiting.json --id tulip-waits',
    'job pause tulip-waits',
    'job resume tulip-waits',
    'job priority tulip-waits 3',
    'job backup tulip-waits t off',
    'job retry-instance tulip-waits t 0',
  ),
  ...filtered('job list', 'usage --by job'),
  ...anyKey('fuxi why waits'),
  ...admin('fuxi what-if job.json', 'fuxi nodes', 'fuxi demand', 'fuxi queues', 'top --once'),
  ...team(
    'job cancel tulip-waits',
    "job schedule job.json '0 0 1 1 *'",
    'job apply scheduled.json',
    'plan',
    'apply --yes',
    ...['pause', 'resume', 'run'].map((verb) => `job schedules ${verb} tulip`),
    `job backfill tulip ${DAY}`,
    `job backfill tulip ${DAY} --dry-run`,
    'job days tulip --group sales',
  ),
  ...filtered('job schedules'),
  ...team('job schedules remove tulip', 'pipeline run flow/flow.ts', 'pipeline deploy flow/flow.ts', 'pipeline start tulip-flow --wait'),
  ...filtered('pipeline list'),
  ...team('pipeline remove tulip-flow'),
  ...admin(
    'job notify none --group sales',
    ...['drain node-1', 'undrain node-1', 'queue set sales --weight 2', 'queue remove sales', 'queue apply -f groups.json'].map(
      (verb) => `fuxi ${verb}`,
    ),
  ),
];

const data: Row[] = [
  ...team("sql -e 'create table sales.tulip as select 1 as a'", "sql -e 'from sales.tulip'", 'purge sales.tulip --yes'),
  ...filtered("sql -e 'show tables'", 'oss ls'),
  ...admin(
    ...['mb tulips', 'rb tulips', 'quota set sales --objects 1000', 'quota clear sales'].map((verb) => `oss ${verb}`),
    'oss import missing sales --no-sign-request --endpoint $S3',
    'ots create tulips --key id',
    `ots put tulips '{"id":"a"}'`,
    ...['describe tulips', 'get tulips a', 'query tulips a', 'limit tulips --reads 100', 'use --own'].map((verb) => `ots ${verb}`),
    'ots export tulips oss://sales/export',
    'ots import oss://sales/export tulips-copy --no-wait',
    ["ots restore tulips tulips-old --to '1 minute ago'", /not archived/],
  ),
  ...anyKey('ots ls'),
  ...admin('ots remove tulips --force'),
];

const services: Row[] = [
  ...team(
    'dayu pack service',
    'dayu deploy tulip 1 --bake 0s --wait',
    ...['watch', 'logs', 'status', 'history', 'prune', 'split'].map((verb) => `dayu ${verb} tulip`),
    ...['pause', 'resume', 'approve', 'abort'].map((verb): [string, RegExp] => [`dayu ${verb} tulip`, /no rollout/]),
    'dayu exec tulip true',
    'dayu configure tulip A=1',
    'dayu secret set tulip KEY',
    'dayu secret ls tulip',
    'dayu secret remove tulip KEY',
    ['dayu volumes remove tulip tulips/1', /is used by/],
    'app push app --name tulip-app',
    ...['env', 'domains', 'split', 'logs'].map((verb) => `app ${verb} tulip-app`),
    "app cron tulip-app '0 0 1 1 *' true",
  ),
  ...filtered('dayu volumes ls tulip', 'dayu ps', 'dayu status', 'app ls', 'app cron ls'),
  ...team(
    'app cron remove $CRON',
    ...terminated('app bind tulip-app sales --bucket', 'app scale tulip-app 2 --wait', 'app rollback tulip-app --to v1 --wait'),
    ...terminated(
      ...['scale tulip 2', 'restart tulip', 'rollback tulip --to 1', 'stop tulip', 'start tulip'].map((verb) => `dayu ${verb} --wait`),
    ),
    'app remove tulip-app',
    'dayu remove tulip',
  ),
  ...admin(['dayu expand --nodes node-1:rack-a', /InvalidExpand/], ['dayu shrink node-9', /InvalidShrink/]),
];

const databases: Row[] = [
  ...team(
    'rds create tulip --instances 1',
    ...['status', 'url', 'logs', 'user ls'].map((verb) => `rds ${verb} tulip`),
    "rds psql tulip -c ''",
    ...['add', 'password', 'remove'].map((verb) => `rds user ${verb} tulip reader`),
  ),
  ...filtered('rds ls'),
  ...admin(...terminated('rds import tulip plain.json', 'rds export tulip tulip.dump')),
  ...team(
    ['rds switchover tulip', /standby/],
    ...terminated('rds set tulip work_mem=8MB', ...['backup', 'upgrade', 'restart'].map((verb) => `rds ${verb} tulip`)),
    ...terminated('rds restore tulip tulip-copy --to latest', 'rds remove tulip --force'),
  ),
];

/** The guest is only a record, because a real one needs an image that takes minutes to build. */
const guests: Row[] = [
  ...admin(
    ['ecs image add blank tulip.csv', /BadImage/],
    ['ecs image build debian --mirror file:///missing', /could not be installed|ProgramMissing/],
    'ecs quota sales --machines 5',
    ['ecs export tulip out.raw', /ENOENT/],
  ),
  ...anyKey('ecs image ls', 'ecs quota'),
  ...filtered('ecs ls'),
  ...team(
    'ecs status tulip',
    ...['ssh', 'console', 'logs'].map((verb): [string, RegExp] => [`ecs ${verb} tulip`, /stopped|does not run|no instance/]),
    ...terminated(
      'ecs create tulip --image blank',
      'ecs allow outside tulip:80',
      'ecs deny outside tulip:80',
      'ecs resize tulip --cpu 2',
      'ecs clone tulip tulip-clone',
    ),
    ...terminated(...['snapshot', 'migrate', 'stop', 'restart', 'start', 'remove'].map((verb) => `ecs ${verb} tulip`)),
  ),
  ...admin(['ecs image remove blank', /UnknownImage/]),
];

const cluster: Row[] = [
  ...admin('backup backups --rate 1K --no-wait'),
  ...anyKey('work list', 'restored'),
  ...['work', 'fs'].flatMap((group) => admin(`${group} pause $BACKUP`, `${group} rate $BACKUP 1K`, `${group} resume $BACKUP`)),
  ...['work', 'fs'].flatMap((group) => admin([`${group} cancel $BACKUP`, /already ended/], [`${group} watch $BACKUP`, /cancel/i])),
  ...anyKey(['restored resume expiry', /nothing was changed/], ['restored terminate $BACKUP', /nothing was changed/]),
  ...admin(['health', /feitian/], 'events', 'audit retention 100'),
  ...admin(
    ...[
      'create /tulip a',
      'set /tulip b',
      'get /tulip',
      'ls /dayu',
      'lock /locks/a true',
      'watch /tulip --after 1 --count 1',
      'rm /tulip',
    ].map((verb) => `nuwa ${verb}`),
    ...['add nuwa-1 $NUWA', 'promote nuwa-9', 'remove nuwa-9', 'move nuwa-9 $NUWA', 'transfer nuwa-9'].map((verb): [string, RegExp] => [
      `nuwa members ${verb}`,
      /BadMembers/,
    ]),
    'nuwa snapshot nuwa.snapshot',
    'nuwa check',
  ),
  ...anyKey(['status', /^Web UI/], 'nuwa status', 'nuwa members', 'rpc ls nuwa://local/pangu-master/'),
  ...team(`rpc call nuwa://local/pangu-master/ pangu-master.stat '{"path":"${D}"}'`, 'audit --user ann'),
  ...admin('key s3 create tulip oss://local/sales:read', 'key sql create tulip odps://local/schemas/sales:read', 'key admin'),
  ...admin('key secret $ACCESS_KEY'),
  ...anyKey('key s3 list', 'key sql list'),
  ...admin(
    'key s3 narrow $ACCESS_KEY oss://local/sales:read',
    'key s3 revoke $ACCESS_KEY',
    'key sql revoke $SQL_KEY',
    'key revoke $KEY_FILE',
  ),
];

export const ROWS: Readonly<Record<string, readonly Row[]>> = { files, jobs, data, services, databases, guests, cluster };

/** Verbs that a user's key does not decide, by the reason. */
export const WITHOUT_ROW: Readonly<Record<string, readonly string[]>> = {
  'uses only local files, or a cluster of its own': [
    'job init',
    'job schema',
    'demo',
    'completion',
    'dashboards',
    'compile-workflows',
    'archive ls',
    'nuwa restore',
    'key take',
    'key show',
  ],
  'only the Python package calls it, as in teams/finding-data': ['sql-request', 'write-request'],
  'only the task that fetches a source calls it, as in teams/sources': ['pack-source'],
  "needs the cluster's directory": [
    'key export',
    'key reissue',
    'key invite',
    'up',
    'down',
    'launch',
    'init',
    'join',
    'token',
    'agent',
    'leave',
    'logs',
    'upgrade',
    'upgrade-task',
    'archive start',
    'archive stop',
    'archive run',
  ],
  "needs the issuer's key, or the key that it passes on": [
    'key create',
    'key list',
    'key grant',
    'key rotate',
    'key roles',
    'key join-token',
  ],
  'needs a backup, a join token or the password of Postgres': ['restore', 'key join', 'login', 'migrate'],
  "needs the settings and key of one of the cluster's processes": [
    'run',
    'cluster-file',
    'pipeline keep',
    'pipeline work',
    'rds keep',
    'ecs keep',
  ],
};
