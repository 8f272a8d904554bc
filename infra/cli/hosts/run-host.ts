/** The second half of `init` and `join`: starts the agent, under systemd or in the foreground, and waits until the host is ready. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../../services/base/errors.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { agentLockOf, keeperLockOf, readAgentRecord } from '../../hosts/agent-record.ts';
import type { Host } from '../../hosts/host.ts';
import { hostUnit } from '../../systemd/units.ts';
import { say } from '../../terminal/action.ts';
import { writeUnitFiles } from '../cluster/systemd.ts';
import { runInForeground } from './agent.ts';
import type { HostFlags } from './host-options.ts';

const POLL_MS = 250;
/** Most problems of a start end by themselves within seconds, so only those that last are shown. */
const SHOW_AFTER_MS = 10_000;
const NO_PROGRESS_MS_MAX = 10 * 60_000;
/** A program that is still in its trial does not become the agent's parent, which may have to take the host back. */
const ENTRY = `const { program, trial } = require('./host.json');
import(require('node:url').pathToFileURL((trial?.state === 'open' && trial.before?.program) || program));
`;

/** What roles need to find programs, package indexes and backup stores. */
const UNIT_VARIABLES =
  /^(PATH|HOME|LANG|XDG_CACHE_HOME|FEITIAN_LOG_LEVEL|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE|(https?|no)_proxy|(AWS|PIP|UV)_\w+)$/i;

/** `fill` runs beside the starting agent, which waits for it. If it fails in the foreground, the host stops. */
export async function runHost(
  host: Host,
  { foreground }: HostFlags,
  report: () => Promise<void> | void,
  fill: (host: Host) => Promise<void> = async () => {},
): Promise<void> {
  const { dir } = host.layout;
  const isRunning = (await lockHolder(keeperLockOf(dir))) !== undefined;
  say(isRunning ? `${host.member.name} is already running` : `starting ${host.member.name}; its logs are in ${host.layout.logs}`);
  if (foreground && !isRunning) {
    fill(host)
      .catch((error) => {
        say(`feitian: ${messageOf(error)}`);
        process.once('exit', () => (process.exitCode = 1));
        process.kill(process.pid, 'SIGTERM');
        return new Promise(() => {});
      })
      .then(() => awaitReady(host, Number.POSITIVE_INFINITY))
      .then(report)
      .catch((error) => say(`feitian: ${messageOf(error)}`));
    return await runInForeground(dir);
  }
  if (!isRunning) await installUnit(host);
  await fill(host);
  await awaitReady(host, NO_PROGRESS_MS_MAX);
  await report();
}

async function installUnit({ layout: { dir }, variables }: Host): Promise<void> {
  if (!existsSync('/run/systemd/system')) throw new Error('systemd does not run here; add --foreground');
  // The unit stays the same through upgrades, because this file loads the program that host.json names.
  const entry = join(dir, 'feitian.cjs');
  await replaceFile(entry, ENTRY);
  const { name, files } = hostUnit(dir, {
    feitian: [process.execPath, entry],
    user: 'root',
    workingDirectory: '/',
    directories: [dir, join(dir, 'postgres'), join(dir, 'nuwa'), ...(variables.FEITIAN_SHARED_DIRECTORIES?.split(',') ?? [])],
    settings: Object.fromEntries(Object.entries(process.env).filter((each): each is [string, string] => UNIT_VARIABLES.test(each[0]))),
  });
  await writeUnitFiles(files);
  for (const args of [['daemon-reload'], ['enable', '--now', name]]) await runProgram('systemctl', args, { timeoutMs: 120_000 });
  say(`installed ${name}`);
}

async function awaitReady({ layout }: Host, noProgressMsMax: number): Promise<void> {
  let sinceMs = new Map<string, number>();
  let progressAtMs = performance.now();
  const shown = new Set<string>();
  for (; ; await delay(POLL_MS)) {
    const [agent, record] = [await lockHolder(agentLockOf(layout.dir)), readAgentRecord(layout.dir)];
    const problems = record && record.pid === agent?.pid ? record.problems : [`the agent is starting; see ${layout.logOf('agent')}`];
    if (problems.length === 0) return;
    const nowMs = performance.now();
    sinceMs = new Map(problems.map((problem) => [problem, sinceMs.get(problem) ?? nowMs]));
    for (const [problem, ms] of sinceMs) {
      if (shown.has(problem) || nowMs - ms < SHOW_AFTER_MS) continue;
      shown.add(problem);
      progressAtMs = nowMs;
      say(problem);
    }
    if (nowMs - progressAtMs > noProgressMsMax)
      throw new Error(`the host is not ready yet: ${problems.join('; ')}. It keeps trying; run this command again to wait for it`);
  }
}
