/** Tells a mirror's job which tables are done. Each report is an event of its history, so they get rarer as the run gets longer. */

import type { MirroredTable } from '../mirror-contract.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

const INTERVAL_MS_MIN = 2_000;
const INTERVAL_SHARE = 1 / 4;

export function createTableReports({ control }: RunnerServices): { add(...tables: MirroredTable[]): void; stop(): void } {
  const [startedAtMs, waiting] = [Date.now(), [] as MirroredTable[]];
  let timer: NodeJS.Timeout | undefined;
  const send = (): void => {
    timer = undefined;
    control?.reportTables(waiting.splice(0));
  };
  return {
    add(...tables) {
      waiting.push(...tables);
      timer ??= setTimeout(send, Math.max(INTERVAL_MS_MIN, INTERVAL_SHARE * (Date.now() - startedAtMs)));
    },
    stop: () => clearTimeout(timer),
  };
}
