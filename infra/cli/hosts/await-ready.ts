/** Follows a starting host by the record of its agent. */
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { lockHolder } from '../../../services/base/file-lock.ts';
import type { Host } from '../../directory/host-file.ts';
import { type AgentRecord, agentLockOf, type EndedProcess, readAgentRecord } from '../../hosts/agent-record.ts';
import { quoteLog } from '../../hosts/quote-log.ts';
import { say } from '../../terminal/action.ts';

const POLL_MS = 250;
/** Most problems of a start end by themselves within seconds, so only those that last are shown. */
const SHOW_AFTER_MS = 10_000;
/** A role may end once or twice while the cluster around it changes. */
const RESTARTS_MAX = 3;
const LOG_LINES = 12;
const REPEAT = 'run this command again to wait for it';

/** Rejects if a role or the agent keeps ending, or if nothing new happens for `noProgressMsMax`. */
export async function awaitReady({ layout }: Pick<Host, 'layout'>, noProgressMsMax: number): Promise<void> {
  let sinceMs = new Map<string, number>();
  let progressAtMs = performance.now();
  const shown = new Set<string>();
  const agents = new Set<string>();
  const findCrashLoop = watchRestarts();
  for (; ; await delay(POLL_MS)) {
    const [agent, stored] = [await lockHolder(agentLockOf(layout.dir)), readAgentRecord(layout.dir)];
    const record = stored?.pid === agent?.pid ? stored : undefined;
    const problems = record?.problems ?? [`the agent is starting; see ${layout.logOf('agent')}`];
    if (problems.length === 0) return;
    // Each agent writes its identity into the lock, where it stays however soon that agent ends.
    const lock = await readFile(agentLockOf(layout.dir), 'utf8').catch(() => '');
    if (lock && agents.add(lock).size > RESTARTS_MAX + 1)
      throw new Error(await describeCrashLoop({ role: 'the agent', log: layout.logOf('agent') }));
    const failing = record && findCrashLoop(record);
    if (failing) throw new Error(await describeCrashLoop(failing));
    const nowMs = performance.now();
    sinceMs = new Map(problems.map((problem) => [problem, sinceMs.get(problem) ?? nowMs]));
    for (const [problem, ms] of sinceMs) {
      if (shown.has(problem) || nowMs - ms < SHOW_AFTER_MS) continue;
      shown.add(problem);
      progressAtMs = nowMs;
      say(problem);
    }
    if (nowMs - progressAtMs > noProgressMsMax)
      throw new Error(`the host is not ready yet: ${problems.join('; ')}. It keeps trying; ${REPEAT}`);
  }
}

/** Counts only the restarts during this wait, because the cause of earlier ones may be gone. */
function watchRestarts(): (record: AgentRecord) => EndedProcess | undefined {
  const first = new Map<string, number>();
  return ({ pid, ended = [] }) =>
    ended.find(({ role, restarts }) => {
      const key = `${pid} ${role}`;
      if (!first.has(key)) first.set(key, restarts);
      return restarts - first.get(key)! >= RESTARTS_MAX;
    });
}

async function describeCrashLoop({ role, log }: Omit<EndedProcess, 'restarts'>): Promise<string> {
  return `${role} keeps ending. ${await quoteLog(log, LOG_LINES)}\nRemove the cause, and ${REPEAT}.`;
}
