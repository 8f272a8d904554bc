import { collectOnScrape, createMetrics, type Sample } from '../../base/metrics.ts';
import type { LogEvent } from '../core/log-reader.ts';
import { DISK_LEVELS } from '../keeper-contract.ts';
import { KEEPER_METRICS } from '../metrics.ts';
import type { Keeper } from './keeper.ts';

/** Registers a keeper's Postgres metrics (`baseAtMs`: when the last base backup ended). @returns a function that counts events from the log */
export function reportMetrics(keeper: Keeper): (event: LogEvent) => void {
  const metrics = createMetrics(KEEPER_METRICS);
  const database = keeper.database.name;
  const sampleOf = (value: number | boolean | undefined): Sample<'database'>[] =>
    value === undefined ? [] : [{ labels: { database }, value: Number(value) }];
  const fromStatus =
    <Field extends keyof Keeper['status']>(
      field: Field,
      value: (known: NonNullable<Keeper['status'][Field]>) => number | boolean | undefined,
    ) =>
    (): Sample<'database'>[] => {
      const known = keeper.status[field];
      return sampleOf(known === undefined || known === null ? undefined : value(known));
    };
  const gauges = {
    primary: fromStatus('state', (state) => state === 'primary'),
    standbys: fromStatus('standbys', ({ length }) => length),
    diskShare: fromStatus('disk', ({ usedBytes }) => usedBytes / keeper.database.diskBytes),
    diskLevel: fromStatus('disk', ({ level }) => DISK_LEVELS.indexOf(level)),
    connectionsShare: fromStatus('connections', ({ open, max }) => open / max),
    backupSeconds: fromStatus('backups', ({ baseAtMs }) => baseAtMs && (Date.now() - baseAtMs) / 1_000),
    backupFailing: fromStatus('backups', ({ problem, check }) => problem !== undefined || check?.problem !== undefined),
    transactions: () => sampleOf(keeper.running?.sample?.transactions),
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
