import type { ClusterConnection } from '../../connect/cluster.ts';
import { listInstanceLogs } from '../../connect/dayu.ts';
import { print } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { printLogs } from '../dayu/instance-logs.ts';

export type LogOptions = VerbOptions & { follow?: boolean; lines: number; node?: string };

/** For `rds logs` and `ecs logs`: prints the logs of keepers, which run as the Dayu service `application`. `getRecord` throws for an unknown name. */
export async function printKeeperLogs(
  connection: ClusterConnection,
  application: string,
  options: LogOptions,
  getRecord: () => Promise<unknown>,
) {
  const { follow = false, lines, node, json } = options;
  // A failed creation leaves logs but no record. Only fail for an unknown name if there are no logs.
  if ((await listInstanceLogs(connection, application).catch(() => [])).length === 0) await getRecord();
  const show = (line: string): void => print(json ? JSON.stringify(line) : sanitizeText(line));
  await untilInterrupted((signal) => printLogs(connection, { application, node }, { lines, follow, signal, print: show }));
}
