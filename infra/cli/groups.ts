import type { Command } from 'commander';

interface TopLevelCommand {
  /** One line for `feitian --help`. Hidden commands have none. */
  summary?: string;
  load(): Promise<{ register(program: Command): void }>;
}

/** The top-level commands of `feitian` by heading, in the order of `--help` and the manual. Each is loaded only when it is needed. */
const GROUPS: Record<string, Record<string, TopLevelCommand>> = {
  Jobs: {
    job: { summary: 'submit, watch and schedule jobs', load: () => import('./fuxi/job.ts') },
    pipeline: { summary: 'run and deploy workflows whose steps are jobs', load: () => import('./pipelines/pipeline.ts') },
    plan: { summary: 'check a repository of jobs, and show what would change', load: () => import('./repository/plan.ts') },
    apply: { summary: 'make the schedules equal to a repository', load: () => import('./repository/apply.ts') },
    lineage: { summary: 'what made an output, and whether it is stale', load: () => import('./lineage/lineage.ts') },
    fuxi: { summary: 'quota groups, and why jobs wait', load: () => import('./fuxi/fuxi.ts') },
    connection: { summary: 'outside databases and buckets that jobs read and write', load: () => import('./secrets/connection.ts') },
    secret: { summary: 'passwords and tokens for jobs and apps', load: () => import('./secrets/secret.ts') },
    usage: { summary: 'resources that jobs have used', load: () => import('./shennong/usage.ts') },
    demo: { summary: 'show jobs, faults and rollouts on a temporary cluster', load: () => import('./cluster/demo.ts') },
  },
  Data: {
    fs: { summary: 'files in the distributed file system', load: () => import('./pangu/fs.ts') },
    sql: { summary: 'query files, objects and tables with SQL', load: () => import('./odps/sql.ts') },
    purge: { summary: 'erase for good what is no longer in a table', load: () => import('./odps/purge.ts') },
    oss: { summary: 'object storage (S3 protocol)', load: () => import('./oss/oss.ts') },
    ots: { summary: 'key-value tables (DynamoDB protocol)', load: () => import('./ots/ots.ts') },
    backup: { summary: 'back up the cluster while it runs', load: () => import('./backup/backup.ts') },
    archive: { summary: 'archive the database log for point-in-time recovery', load: () => import('./backup/archive.ts') },
    restore: { summary: 'restore a cluster, file, table or database', load: () => import('./backup/restore.ts') },
    restored: { summary: 'list or resume what a restore has paused', load: () => import('./backup/restored.ts') },
  },
  Services: {
    app: { summary: 'deploy a directory as a web app', load: () => import('./ace/app.ts') },
    dayu: { summary: 'deploy services, and add or remove nodes', load: () => import('./dayu/dayu.ts') },
    rds: { summary: 'managed Postgres databases', load: () => import('./rds/rds.ts') },
    ecs: { summary: 'virtual machines and system containers', load: () => import('./ecs/ecs.ts') },
    nuwa: { summary: 'coordination: values, watches and locks', load: () => import('./nuwa/nuwa.ts') },
    rpc: { summary: 'list and call the RPC methods of a server', load: () => import('./kuafu/rpc.ts') },
  },
  Cluster: {
    up: { summary: 'start a local cluster', load: () => import('./cluster/up.ts') },
    down: { summary: 'stop the local cluster', load: () => import('./cluster/down.ts') },
    status: { summary: 'show processes and addresses', load: () => import('./cluster/status.ts') },
    health: { summary: 'check the cluster, and say what to fix first', load: () => import('./shennong/health.ts') },
    top: { summary: 'show live resource usage', load: () => import('./shennong/top.ts') },
    logs: { summary: 'print the logs of the cluster', load: () => import('./cluster/logs.ts') },
    events: { summary: 'list alerts and failed jobs; set up notifications', load: () => import('./shennong/events.ts') },
    upgrade: { summary: 'upgrade the running cluster, or go back', load: () => import('./hosts/upgrade.ts') },
    work: { summary: 'watch, pause or cancel long-running work', load: () => import('./cluster/work.ts') },
    login: { summary: 'set up this computer to use a cluster of hosts', load: () => import('./zhongkui/login.ts') },
    key: { summary: 'manage keys and access rights', load: () => import('./zhongkui/key.ts') },
    audit: { summary: 'who did what, and what was refused', load: () => import('./audit/audit.ts') },
    dashboards: { summary: 'export Grafana dashboards and alert rules', load: () => import('./shennong/dashboards.ts') },
    run: { summary: 'run roles by hand, in the foreground', load: () => import('./cluster/run.ts') },
    'cluster-file': {
      summary: 'write the cluster.json for roles that are started by hand',
      load: () => import('./cluster/cluster-file.ts'),
    },
    migrate: { summary: 'create or update the tables in Postgres', load: () => import('./cluster/migrate.ts') },
  },
  Hosts: {
    init: { summary: 'create a cluster on its first host', load: () => import('./hosts/init.ts') },
    join: { summary: 'add this host to a cluster', load: () => import('./hosts/join.ts') },
    token: { summary: 'print the command with which a host joins', load: () => import('./hosts/token.ts') },
    leave: { summary: 'remove a host', load: () => import('./hosts/leave.ts') },
    agent: { summary: 'run this host in the foreground', load: () => import('./hosts/agent.ts') },
  },
  Help: {
    completion: { summary: 'print a tab completion script for your shell', load: () => import('./completion/completion.ts') },
  },
  Hidden: {
    'sql-request': { load: () => import('./odps/sql-request.ts') },
    'write-request': { load: () => import('./fuxi/write-request.ts') },
    'pack-source': { load: () => import('./sources/pack-source.ts') },
    launch: { load: () => import('./cluster/launch.ts') },
    'upgrade-task': { load: () => import('./hosts/upgrade-task.ts') },
    'compile-workflows': { load: () => import('./cluster/compile-workflows.ts') },
  },
};

export const COMMANDS = new Map(
  Object.entries(GROUPS).flatMap(([heading, commands]) => Object.entries(commands).map(([name, each]) => [name, { heading, ...each }])),
);
