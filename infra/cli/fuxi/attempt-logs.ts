/** Fetches the logs of a job's attempts from the nodes, for `feitian job logs`, `app push` and the job's page. */
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { TUBO_SERVICE, tuboService } from '../../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { SERVICES_PATH } from '../../../services/nuwa/contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';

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
}

export interface ListedAttempt extends Omit<AttemptLog, 'text'> {
  runId: string;
  logBytes: number;
}

const READ_BYTES = 1_048_576;

const tuboOf = ({ cluster, kuafu }: ClusterConnection, node: string): ServiceClient<typeof tuboService> =>
  kuafu.service(tuboService, `nuwa://${cluster.name}/${TUBO_SERVICE}/${node}`);

/** Standard error of all attempts of one run, collected from every registered Tubo. `silent`: the nodes that did not answer, with the errors. */
export async function attemptLogs(connection: ClusterConnection, filter: LogFilter): Promise<{ logs: AttemptLog[]; silent: string[] }> {
  const [logs, silent] = await askNodes(connection, async (node) => {
    const found: AttemptLog[] = [];
    for (const listed of await attemptsOfNode(connection, node, filter)) {
      const { task, instance, attempt, state, startedAtMs, logBytes } = listed;
      found.push({ node, task, instance, attempt, state, startedAtMs, text: logBytes > 0 ? `${await readLog(connection, listed)}` : '' });
    }
    return found;
  });
  logs.sort((a, b) => (a.task < b.task ? -1 : a.task > b.task ? 1 : 0) || a.instance - b.instance || a.attempt - b.attempt);
  return { logs, silent };
}

export async function listAttempts(
  connection: ClusterConnection,
  filter: LogFilter,
): Promise<{ attempts: ListedAttempt[]; silent: string[] }> {
  const [attempts, silent] = await askNodes(connection, (node) => attemptsOfNode(connection, node, filter));
  return { attempts, silent };
}

async function askNodes<T>({ nuwa }: ClusterConnection, ask: (node: string) => Promise<T[]>): Promise<[answers: T[], silent: string[]]> {
  const { children } = await nuwa.list(`${SERVICES_PATH}/${TUBO_SERVICE}`);
  const nodes = children.map((child) => child.path.slice(child.path.lastIndexOf('/') + 1));
  const silent: string[] = [];
  const perNode = await Promise.all(
    nodes.map((node) =>
      ask(node).catch((error): T[] => {
        if (hasCode(error, 'PermissionDenied')) throw error;
        silent.push(`${node} (${messageOf(error)})`);
        return [];
      }),
    ),
  );
  return [perNode.flat(), silent];
}

async function attemptsOfNode(connection: ClusterConnection, node: string, { runId, task, instance }: LogFilter): Promise<ListedAttempt[]> {
  const { attempts } = await tuboOf(connection, node).attempts({ runId, task });
  // An older Tubo ignores `task`.
  return attempts
    .filter((each) => (task === undefined || each.task === task) && (instance === undefined || each.instance === instance))
    .map((each) => ({ ...each, node }));
}

export async function readLog(
  connection: ClusterConnection,
  { node, runId, task, instance, attempt }: ListedAttempt,
  start = 0,
  bytesMax = Number.POSITIVE_INFINITY,
): Promise<Buffer> {
  const buffers: Buffer[] = [];
  for (let offset = start; ; ) {
    const length = Math.min(READ_BYTES, start + bytesMax - offset);
    const { body, attachment } = await tuboOf(connection, node).log({ runId, task, instance, attempt, offset, length });
    buffers.push(Buffer.from(attachment));
    offset += attachment.length;
    if (attachment.length === 0 || offset >= Math.min(body.totalBytes, start + bytesMax)) return Buffer.concat(buffers);
  }
}
