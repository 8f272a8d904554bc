import { collectOnScrape, type Metrics } from '../base/metrics.ts';
import type { createSqlEngine } from './engine/engine.ts';
import type { ODPS_METRICS } from './metrics.ts';
import type { PostgresServer } from './postgres/serve-postgres.ts';

interface UsageSources {
  postgres: Pick<PostgresServer, 'clients'>;
  engine: Pick<Awaited<ReturnType<typeof createSqlEngine>>, 'used'>;
  memoryMiB: number;
  spillMiB: number;
}

/** Exports memory, disk and connection usage as shares of their limits. @returns a function that stops reporting */
export function reportUse(
  { clients, usedShare }: Pick<Metrics<typeof ODPS_METRICS>, 'clients' | 'usedShare'>,
  { postgres, engine, memoryMiB, spillMiB }: UsageSources,
): () => void {
  const stops = [
    collectOnScrape(clients, () => [{ value: postgres.clients.connected }]),
    collectOnScrape(usedShare, async () => {
      const { memoryBytes, diskBytes } = await engine.used();
      const { connected, max } = postgres.clients;
      return [
        { labels: { what: 'memory' }, value: memoryBytes / (memoryMiB * 2 ** 20) },
        { labels: { what: 'disk' }, value: diskBytes / (spillMiB * 2 ** 20) },
        { labels: { what: 'connections' }, value: connected / max },
      ];
    }),
  ];
  return () => {
    for (const end of stops) end();
  };
}
