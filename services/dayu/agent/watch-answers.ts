/**
 * Part of a rollout's gate: compares the error rate and latency ("answers") of new instances with those of old ones. Routers measure these, and write
 * reports to Nuwa while this agent has a request registered under ANSWERS_WANTED_PATH. The gate fails unless all routers report.
 */
import { basename } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { NuwaClient, Presence } from '../../nuwa/contract.ts';
import type { Instance } from '../agent-contract.ts';
import {
  ANSWERS_EVERY_MS,
  ANSWERS_PATH,
  ANSWERS_WANTED_PATH,
  type InstanceAnswers,
  instanceAnswersSchema,
  ROUTERS_PATH,
} from '../answers-contract.ts';
import { compareResponses } from '../core/judge-answers.ts';
import type { RoleInstance } from './instance.ts';
import { childrenOf } from './volume-sets.ts';

type Nuwa = Pick<NuwaClient, 'present' | 'list'>;

/** Enough for an election in Nuwa, and for the session of a dead router to expire. */
const REPORTS_WITHIN_MS = 30_000;

interface Verdict {
  role: string;
  text: string;
  /** Why the gate fails. */
  failure?: string;
}

interface WatchOptions {
  /** Time since the rollout began. If undefined, nothing is evaluated. */
  rolloutMs: number | undefined;
  /** Aborts when the gate's bake time is over. */
  baked: AbortSignal;
  /** Aborts when the verdict is not needed any more. */
  signal: AbortSignal;
  /** How long to wait for missing reports after the bake time. @default 30_000 */
  reportsWithinMs?: number;
}

/**
 * Compares an application's new instances on this node with those that ran when the rollout began, until the bake time is over or a role responds
 * worse. @returns the last verdict on each role
 */
export async function watchResponses(nuwa: Nuwa, all: readonly RoleInstance[], options: WatchOptions): Promise<Verdict[]> {
  const { rolloutMs, baked, signal, reportsWithinMs = REPORTS_WITHIN_MS } = options;
  const judged = all.filter(({ descriptor }) => 'http' in descriptor.ports && !descriptor.health.ignoreAnswers);
  if (rolloutMs === undefined || judged.length === 0) return [];
  const instances = judged.map((instance) => instance.toInstance());
  const { application, node } = instances[0]!;
  const beganAtMs = performance.now() - rolloutMs;
  let reportRequest: Presence | undefined;
  let giveUpAtMs: number | undefined;
  try {
    for (;;) {
      const isLast = baked.aborted;
      try {
        reportRequest ??= await nuwa.present(`${ANSWERS_WANTED_PATH}/${application}.${node}`, new Uint8Array());
        const { reports, silent } = await readReports(nuwa, application);
        const verdicts = judge(reports, instances, performance.now() - beganAtMs);
        if (verdicts.some(({ failure }) => failure)) return verdicts;
        if (silent.length > 0) throw new Error(`no report came from ${silent.join(', ')}`);
        if (isLast) return verdicts;
      } catch (error) {
        const text = `its answers could not be judged: ${messageOf(error)}`;
        if (isLast) giveUpAtMs ??= performance.now() + reportsWithinMs;
        if (signal.aborted || performance.now() >= (giveUpAtMs ?? Number.POSITIVE_INFINITY))
          return judged.map(({ role }) => ({ role, text, failure: text }));
      }
      await pause(ANSWERS_EVERY_MS, isLast ? signal : baked);
    }
  } finally {
    await reportRequest?.unregister().catch(() => {}); // If this fails, the next gate replaces the entry.
  }
}

/** Reads the routers' reports. Also returns the running routers that have written none (`silent`). */
async function readReports(nuwa: Nuwa, application: string): Promise<{ reports: InstanceAnswers[]; silent: string[] }> {
  const [routers, written] = await Promise.all([childrenOf(nuwa, ROUTERS_PATH), childrenOf(nuwa, `${ANSWERS_PATH}/${application}`)]);
  const reporting = new Set(written.map(({ path }) => basename(path)));
  return {
    reports: written.flatMap(({ value }) => z.array(instanceAnswersSchema).parse(JSON.parse(Buffer.from(value).toString()))),
    silent: routers.map(({ path }) => basename(path)).filter((router) => !reporting.has(router)),
  };
}

function judge(reports: readonly InstanceAnswers[], instances: readonly Instance[], rolloutMs: number): Verdict[] {
  const isNew = ({ pid, port }: InstanceAnswers): boolean =>
    instances.some((each) => each.pid === pid && Object.values(each.ports)[0] === port);
  // Old instances were registered (`cameAgoMs`) before the rollout began, and had not left by then. A report is up to one interval old.
  const ranBefore = (each: InstanceAnswers): boolean =>
    !isNew(each) && each.cameAgoMs + ANSWERS_EVERY_MS > rolloutMs && each.leftAgoMs < rolloutMs;
  return [...new Set(instances.map(({ role }) => role))].map((role) => {
    const ofRole = reports.filter((each) => each.role === role);
    const { isWorse, text } = compareResponses(ofRole.filter(isNew), ofRole.filter(ranBefore));
    return { role, text, ...(isWorse ? { failure: `it answers worse: ${text}` } : {}) };
  });
}
