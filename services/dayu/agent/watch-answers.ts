/** The part of a gate that looks at the requests of the routers. */
import { z } from 'zod';
import { messageOf, unless } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { ANSWERS_EVERY_MS, ANSWERS_PATH, ANSWERS_WANTED_PATH, type InstanceAnswers, instanceAnswersSchema } from '../answers-contract.ts';
import type { Instance } from '../contract.ts';
import { judgeAnswers } from '../core/judge-answers.ts';
import type { RoleInstance } from './instance.ts';

type Nuwa = Pick<NuwaClient, 'create' | 'delete' | 'list'>;

interface Verdict {
  role: string;
  isWorse: boolean;
  text: string;
}

/**
 * Compares the instances of one application on this node with those that ran when the rollout began, until the signal aborts or a role is worse.
 * `rolloutMs`: how long ago it began; without it, nothing is judged. @returns the last verdict on each role
 */
export async function watchAnswers(
  nuwa: Nuwa,
  all: readonly RoleInstance[],
  { rolloutMs, signal }: { rolloutMs: number | undefined; signal: AbortSignal },
): Promise<Verdict[]> {
  const judged = all.filter(({ descriptor }) => 'http' in descriptor.ports && !descriptor.health.ignoreAnswers);
  if (rolloutMs === undefined || judged.length === 0) return [];
  const instances = judged.map((instance) => instance.toInstance());
  return await watch(nuwa, instances, rolloutMs, signal).catch((error) =>
    judged.map(({ role }) => ({ role, isWorse: false, text: `answers not judged: ${messageOf(error)}` })),
  );
}

async function watch(nuwa: Nuwa, instances: readonly Instance[], rolloutMs: number, signal: AbortSignal): Promise<Verdict[]> {
  const { application, node } = instances[0]!;
  const beganAtMs = performance.now() - rolloutMs;
  const wanted = `${ANSWERS_WANTED_PATH}/${application}.${node}`;
  await nuwa.create(wanted, new Uint8Array(), { parents: true, ephemeral: true }).catch(unless('NodeExists'));
  try {
    for (;;) {
      await pause(ANSWERS_EVERY_MS, signal);
      const verdicts = judge(await reportsOf(nuwa, application), instances, performance.now() - beganAtMs);
      if (signal.aborted || verdicts.some(({ isWorse }) => isWorse)) return verdicts;
    }
  } finally {
    await nuwa.delete(wanted).catch(unless('NoNode'));
  }
}

async function reportsOf(nuwa: Nuwa, application: string): Promise<InstanceAnswers[]> {
  const listed = await nuwa.list(`${ANSWERS_PATH}/${application}`).catch(unless('NoNode'));
  return (listed?.children ?? []).flatMap(({ value }) => z.array(instanceAnswersSchema).parse(JSON.parse(Buffer.from(value).toString())));
}

function judge(reports: readonly InstanceAnswers[], instances: readonly Instance[], rolloutMs: number): Verdict[] {
  const isNew = ({ pid, port }: InstanceAnswers): boolean =>
    instances.some((each) => each.pid === pid && Object.values(each.ports)[0] === port);
  // A report is up to one interval old.
  const ranBefore = (each: InstanceAnswers): boolean =>
    !isNew(each) && each.cameAgoMs + ANSWERS_EVERY_MS > rolloutMs && each.leftAgoMs < rolloutMs;
  return [...new Set(instances.map(({ role }) => role))].map((role) => {
    const ofRole = reports.filter((each) => each.role === role);
    return { role, ...judgeAnswers(ofRole.filter(isNew), ofRole.filter(ranBefore)) };
  });
}
