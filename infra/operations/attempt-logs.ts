/** Fetches the logs of a job's attempts from the nodes, for `feitian job logs`, `app push` and the job's page. */

import { hasCode, messageOf } from '../../services/base/errors.ts';
import { TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { listTubos } from '../../services/fuxi/list-tubos.ts';
import { tuboService } from '../../services/fuxi/tubo-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { ClusterConnection } from '../connect/cluster.ts';

export interface AttemptLog {
  node: string;
  task: string;
  instance: number;
  attempt: number;
  state: 'running' | 'done' | 'failed' | 'killed';
  startedAtMs: number;
  text: string;
}

export interface LogFilter {
  runId: string;
  task?: string;
  instance?: number;
  /** The most attempts that each node lists. */
  limit?: number;
}

/** What a list of logs lacks. */
export interface Gaps {
  /** The nodes that did not answer, with the errors. */
  silent: string[];
  omittedLogs: number;
}

export interface ListedAttempt extends Omit<AttemptLog, 'text'> {
  /** The id of its job. Nodes of older versions give none. */
  job?: string | undefined;
  runId: string;
  logBytes: number;
  /** The node that has the log. It is not `node` for a copy from a compute host. */
  keptOn: string;
}

const READ_BYTES = 1_048_576;

export const tuboOf = ({ cluster, kuafu }: ClusterConnection, node: string): ServiceClient<typeof tuboService> =>
  kuafu.service(tuboService, `nuwa://${cluster.name}/${TUBO_SERVICE}/${node}`);

export const registeredNodes = async ({ nuwa }: ClusterConnection): Promise<string[]> => (await listTubos(nuwa)).map(({ node }) => node);

/** Standard error of all attempts of one run, collected from every registered Tubo. */
export async function attemptLogs(connection: ClusterConnection, filter: LogFilter): Promise<{ logs: AttemptLog[] } & Gaps> {
  const [logs, gaps] = await askNodes(connection, filter, async (listed): Promise<AttemptLog> => {
    const { node, task, instance, attempt, state, startedAtMs, logBytes } = listed;
    return { node, task, instance, attempt, state, startedAtMs, text: logBytes > 0 ? `${await readLog(connection, listed)}` : '' };
  });
  return { logs: logs.sort(byPosition), ...gaps };
}

type Position = Pick<AttemptLog, 'task' | 'instance' | 'attempt'>;

export const byPosition = (a: Position, b: Position): number =>
  (a.task < b.task ? -1 : a.task > b.task ? 1 : 0) || a.instance - b.instance || a.attempt - b.attempt;

export async function listAttempts(connection: ClusterConnection, filter: LogFilter): Promise<{ attempts: ListedAttempt[] } & Gaps> {
  const [attempts, gaps] = await askNodes(connection, filter, async (listed) => listed);
  return { attempts, ...gaps };
}

async function askNodes<T>(
  connection: ClusterConnection,
  filter: LogFilter,
  read: (listed: ListedAttempt) => Promise<T>,
): Promise<[T[], Gaps]> {
  const nodes = await registeredNodes(connection);
  const gaps: Gaps = { silent: [], omittedLogs: 0 };
  /** What a node has found before it fails still counts. */
  const onEachNode = <Item>(ask: (node: string, found: Item[]) => Promise<void>): Promise<Item[][]> =>
    Promise.all(
      nodes.map(async (node) => {
        const found: Item[] = [];
        await ask(node, found).catch((error) => {
          if (hasCode(error, 'PermissionDenied')) throw error;
          gaps.silent.push(`${node} (${messageOf(error)})`);
        });
        return found;
      }),
    );
  const lists = await onEachNode<ListedAttempt>(async (node, found) => {
    const { attempts, omittedLogs = 0 } = await tuboOf(connection, node).attempts(filter);
    gaps.omittedLogs += omittedLogs;
    for (const { ranOn = node, ...attempt } of attempts) found.push({ ...attempt, node: ranOn, keptOn: node });
  });
  const listed = oncePerAttempt(lists.flat());
  const results = await onEachNode<T>(async (node, found) => {
    for (const attempt of listed) if (attempt.keptOn === node) found.push(await read(attempt));
  });
  return [results.flat(), gaps];
}

/** A compute host and another node may both list an attempt. The copy is preferred, because the host may vanish before it is read. */
function oncePerAttempt(attempts: readonly ListedAttempt[]): ListedAttempt[] {
  const chosen = new Map<string, ListedAttempt>();
  for (const each of attempts) {
    const key = `${each.node} ${each.task} ${each.instance} ${each.attempt}`;
    if (!chosen.has(key) || each.keptOn !== each.node) chosen.set(key, each);
  }
  return [...chosen.values()];
}

export async function readLog(
  connection: ClusterConnection,
  { keptOn, runId, task, instance, attempt }: ListedAttempt,
  start = 0,
  bytesMax = Number.POSITIVE_INFINITY,
): Promise<Buffer> {
  const buffers: Buffer[] = [];
  for (let offset = start; ; ) {
    const length = Math.min(READ_BYTES, start + bytesMax - offset);
    const { body, attachment } = await tuboOf(connection, keptOn).log({ runId, task, instance, attempt, offset, length });
    buffers.push(Buffer.from(attachment));
    offset += attachment.length;
    if (attachment.length === 0 || offset >= Math.min(body.totalBytes, start + bytesMax)) return Buffer.concat(buffers);
  }
}
