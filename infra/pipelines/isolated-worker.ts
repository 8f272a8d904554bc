/**
 * In a secure cluster, each version of a pipeline runs in a process of its own, in the sandbox, because Temporal's workflow sandbox is no security
 * boundary. That process has no key. It reads the code and short-lived API keys for the gate from its standard input, and stops when that ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { systemClock } from '../../services/base/clock.ts';
import { createLogger, type Logger } from '../../services/base/log.ts';
import { startLoop } from '../../services/base/loop.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { asUser, type Launch } from '../../services/sandbox/client.ts';
import { PIPELINE_GATE, SANDBOX_USER, type SandboxUser } from '../../services/sandbox/contract.ts';
import { createKeyPair, identityOf } from '../../services/zhongkui/client.ts';
import type { ProcessIdentity } from '../../services/zhongkui/contract.ts';
import { API_KEY_TTL_MS, apiKeyOf } from '../temporal/api-key.ts';
import { connectWorker } from '../temporal/connect-worker.ts';
import { prepareRuntime } from '../temporal/runtime.ts';
import { type PipelineVersion, startVersionWorker, type VersionWorker } from './version-worker.ts';

const PROGRAM = fileURLToPath(new URL('../bin/feitian.mjs', import.meta.url));
const PASSED_VARIABLES = ['PATH', 'LANG', 'TZ', 'FEITIAN_BUILD', 'FEITIAN_LOG_LEVEL', 'FEITIAN_LAUNCH_ID'];
const RENEW_MS = 5 * 60_000;
/** After this time, a worker that was asked to stop is killed. */
const STOP_MS_MAX = 8_000;
/** The worker writes to this descriptor when it has started. */
const READY_FD = 3;

/** The first line of the worker's input. Each further line is a new API key. */
interface Assignment {
  version: PipelineVersion;
  gate: TemporalConfig;
}

interface Host {
  cluster: string;
  identity: ProcessIdentity;
  env: NodeJS.ProcessEnv;
  log: Logger;
}

export async function startIsolatedWorker(version: PipelineVersion, host: Host): Promise<VersionWorker> {
  const gate = host.env[PIPELINE_GATE];
  if (!gate) throw new Error('a pipeline needs the gate; start the Tubo of this node with --gate-address');
  const assignment: Assignment = { version, gate: { ...JSON.parse(gate), apiKey: await issueApiKey(version, host) } };
  const { command, env } = launchOf(host.env);
  const child = spawn(command[0]!, command.slice(1), { env, cwd: '/', stdio: ['pipe', 'inherit', 'inherit', 'pipe'] });
  const input = child.stdin!.on('error', () => {}); // the worker has exited
  input.write(`${JSON.stringify(assignment)}\n`);
  const renew = async (): Promise<void> => void input.write(`${await issueApiKey(version, host)}\n`);
  const renewing = startLoop({ name: 'pipeline.api-key', intervalMs: RENEW_MS, clock: systemClock, log: host.log, round: renew });
  const ended = once(child, 'exit').finally(() => renewing.stop());
  const failed = ended.then(([code, signal]) => Promise.reject(new Error(`its worker ended with ${signal ?? `exit code ${code}`}`)));
  await Promise.race([once(child.stdio[READY_FD]!, 'data'), failed]);
  return {
    ended,
    shutDown() {
      input.end();
      setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX).unref();
    },
  };
}

/** The key lets its holder work on this pipeline's task queue, and nothing else. */
async function issueApiKey({ deploymentName }: PipelineVersion, { cluster, identity }: Host): Promise<string> {
  const keyPair = createKeyPair();
  const { token } = await identity.delegate({
    holder: keyPair,
    name: `${identity.name}/${deploymentName}`,
    capabilities: [{ resource: `dayu://${cluster}/${deploymentName}`, operations: ['peer'] }],
    ttlMs: API_KEY_TTL_MS,
  });
  return apiKeyOf(identityOf({ keyPair, token }), cluster);
}

function launchOf(hostEnv: NodeJS.ProcessEnv): Launch {
  const command = [process.execPath, PROGRAM, 'pipeline', 'work'];
  const env = Object.fromEntries(PASSED_VARIABLES.flatMap((name) => (hostEnv[name] ? [[name, hostEnv[name]]] : [])));
  if (!hostEnv[SANDBOX_USER]) return { command, env };
  const { tmp, ...user }: SandboxUser & { tmp: string } = JSON.parse(hostEnv[SANDBOX_USER]);
  return asUser({ command, env: { ...env, HOME: tmp, TMPDIR: tmp } }, user, tmp);
}

/** The main function of the worker's process. */
export async function runIsolatedWorker(): Promise<never> {
  const log = createLogger({ role: 'pipeline-worker' });
  const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  const { version, gate }: Assignment = JSON.parse((await lines.next()).value);
  await prepareRuntime(log);
  const connection = await connectWorker(gate);
  const worker = await startVersionWorker(version, { connection, namespace: gate.namespace }, log);
  writeSync(READY_FD, '\n');
  const followKeys = async (): Promise<void> => {
    for await (const apiKey of lines) await connection.setApiKey(apiKey);
    worker.shutDown();
  };
  await Promise.race([followKeys(), worker.ended]);
  await worker.ended;
  process.exit(0);
}
