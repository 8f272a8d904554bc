/** Tells an attempt's job how far it is with its tables. Each report is an event of its history, so they get rarer as the run gets longer. */

import type { ReportedTable } from '../progress-contract.ts';
import type { RunnerServices } from './runner-services.ts';

const INTERVAL_MS_MIN = 2_000;
const INTERVAL_SHARE = 1 / 4;

export interface TableReporter {
  add(...tables: ReportedTable[]): void;
  /** Reports what is left at once. */
  flush(): void;
  stop(): void;
}

export function createTableReports({ control }: RunnerServices): TableReporter {
  const startedAtMs = Date.now();
  const waiting = new Map<string, ReportedTable>();
  let timer: NodeJS.Timeout | undefined;
  const flush = (): void => {
    clearTimeout(timer);
    timer = undefined;
    if (waiting.size > 0) control?.reportTables([...waiting.values()]);
    waiting.clear();
  };
  return {
    add(...tables) {
      for (const table of tables) waiting.set(table.table, table);
      timer ??= setTimeout(flush, Math.max(INTERVAL_MS_MIN, INTERVAL_SHARE * (Date.now() - startedAtMs)));
    },
    flush,
    stop: () => clearTimeout(timer),
  };
}
