import { type Command, Option } from 'commander';
import { quantity } from '../../../services/base/units.ts';
import { OTS_SERVICE } from '../../../services/ots/contract.ts';
import {
  describeTablesLocation,
  type LocationStatus,
  otsLocationService,
  tablesLocationSchema,
} from '../../../services/ots/location-contract.ts';
import { parseTargetTime, TARGET_TIME_EXAMPLES } from '../../backup/archive/parse-target-time.ts';
import { type ClusterConnection, onCluster } from '../../connect/cluster.ts';
import { seenFromNodes } from '../../connect/from-nodes.ts';
import { withOts } from '../../connect/ots.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { routerHost } from '../rds/address.ts';
import { verb } from '../shared/verb.ts';
import { followOtsWork } from './ots-work.ts';

/** Timeout for switching OTS to another database, which waits for both databases and for any concurrent switch. */
const SWITCH_MS_MAX = 120_000;

/** `feitian ots restore` (point-in-time recovery of a table) and `ots use` (chooses the Postgres database that stores all tables, the `place`). */
export function registerDatabase(ots: Command): void {
  verb(
    ots,
    'restore <table> <new-table>',
    'make a new table as this one was at a point in time, from the archive of its database; also if it was deleted since',
    'feitian ots restore carts carts-before --to "10 minutes ago"',
  )
    .requiredOption('--to <time>', `the point in time, such as ${TARGET_TIME_EXAMPLES}`)
    .option('--no-wait', 'end when the workflow has started')
    .answer(restore, ({ id, progress }) => progress?.message ?? `workflow ${id}`);

  verb(
    ots,
    'use',
    'show which database has the tables, or choose another while there are none',
    'feitian ots use',
    'feitian ots use --database shop',
    'feitian ots use --own',
  )
    .option('--database <name>', 'keep them in this database of "feitian rds", in its schema ots')
    .addOption(new Option('--own', "keep them in the cluster's own database, as at first").conflicts('database'))
    .option('--router <host>', 'where the frontends reach a router (default: as in cluster.json, or that of their own host after init)')
    .option('--force', 'switch also if the present database was removed, and go on without its tables')
    .run(onCluster, use, statusText, ({ problems }) => problems.length === 0);
}

type UseOptions = VerbOptions & { database?: string; own?: boolean; router?: string; force?: boolean };

function use({ cluster, kuafu }: ClusterConnection, { database, own, router, force = false }: UseOptions): Promise<LocationStatus> {
  const service = kuafu.service(otsLocationService, `nuwa://${cluster.name}/${OTS_SERVICE}/`);
  if (database === undefined && router !== undefined) throw new UsageError('--router needs --database');
  if (database === undefined && !own) {
    if (force) throw new UsageError('--force needs --database or --own');
    return service.status({}, { timeoutMs: SWITCH_MS_MAX });
  }
  const location = tablesLocationSchema.safeParse(own ? null : { database, router: router ?? routerHost(seenFromNodes(cluster)) });
  if (!location.success)
    throw new UsageError(location.error.issues.map(({ path, message }) => `--${path.join('.')} ${message}`).join('; '));
  return service.use({ place: location.data, force }, { timeoutMs: SWITCH_MS_MAX });
}

function statusText({ place: location, tables, problems }: LocationStatus): string {
  const count = tables === undefined ? '' : `, which has ${quantity(tables, 'table')}`;
  return [`the tables are kept in ${describeTablesLocation(location)}${count}`, ...problems].join('\n');
}

async function restore(source: string, table: string, { dir, to, wait }: VerbOptions & { to: string; wait: boolean }) {
  const restoreTime = parseTargetTime(to, Date.now());
  if (restoreTime === undefined) throw new UsageError(`--to "${to}" is not a time such as ${TARGET_TIME_EXAMPLES}`);
  const when = restoreTime === 'latest' ? { UseLatestRestorableTime: true } : { RestoreDateTime: restoreTime / 1_000 };
  const { TableDescription } = await withOts(dir, ({ call }) =>
    call<{ TableDescription: { TableId: string } }>('RestoreTableToPointInTime', {
      SourceTableName: source,
      TargetTableName: table,
      ...when,
    }),
  );
  return { table, ...(await followOtsWork('restore', TableDescription.TableId, { dir, wait })) };
}
