import { collectOnScrape, createMetrics, type Sample } from '../../base/metrics.ts';
import type { LogEvent } from '../core/log-reader.ts';
import { DISK_LEVELS } from '../keeper-contract.ts';
import { KEEPER_METRICS } from '../metrics.ts';
import type { Keeper } from './keeper.ts';

/** Registers the Prometheus metrics of a keeper's Postgres instance. @returns a function that counts events from Postgres's log */
export function reportMetrics(keeper: Keeper): (event: LogEvent) => void {
  const metrics = createMetrics(KEEPER_METRICS);
  const database = keeper.database.name;
  const one = (value: number | boolean | undefined): Sample<'database'>[] =>
    value === undefined ? [] : [{ labels: { database }, value: Number(value) }];
  const of =
    <Field extends keyof Keeper['status']>(
      field: Field,
      value: (known: NonNullable<Keeper['status'][Field]>) => number | boolean | undefined,
    ) =>
    (): Sample<'database'>[] => {
      const known = keeper.status[field];
      return one(known === undefined || known === null ? undefined : value(known));
    };
  const gauges = {
    primary: of('state', (state) => state === 'primary'),
    standbys: of('standbys', ({ length }) => length),
    diskShare: of('disk', ({ usedBytes }) => usedBytes / keeper.database.diskBytes),
    diskLevel: of('disk', ({ level }) => DISK_LEVELS.indexOf(level)),
    connectionsShare: of('connections', ({ open, max }) => open / max),
    backupSeconds: of('backups', ({ baseAtMs }) => baseAtMs && (Date.now() - baseAtMs) / 1_000),
    backupFailing: of('backups', ({ problem, check }) => problem !== undefined || check?.problem !== undefined),
    transactions: () => one(keeper.running?.sample?.transactions),
  };
  for (const [name, collect] of Object.entries(gauges)) collectOnScrape(metrics[name as keyof typeof gauges], collect);
  collectOnScrape(metrics.lagBytes, () =>
    (keeper.status.standbys ?? []).map(({ node, lagBytes }) => ({ labels: { database, standby: node }, value: lagBytes })),
  );
  const counters = { slowStatement: metrics.slowStatements, cancelledWait: metrics.cancelledWaits };
  // Without an initial 0, Prometheus would not see the first event as an increase.
  for (const counter of Object.values(counters)) counter.inc({ database }, 0);
  return (event) => event !== 'logIsGone' && counters[event].inc({ database });
}
