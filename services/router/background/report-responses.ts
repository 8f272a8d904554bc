import { systemClock } from '../../base/clock.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop, UNTIL_WOKEN_MS } from '../../base/loop.ts';
import { ANSWERS_EVERY_MS, ANSWERS_PATH, ANSWERS_WANTED_PATH, type InstanceAnswers, ROUTERS_PATH } from '../../dayu/answers-contract.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { RecentResponses } from '../core/recent-responses.ts';
import { writeReport } from './write-report.ts';

const REPORT_TTL_MS = 3_000;

/**
 * A rollout's gate compares the error rate and latency of new and old instances, which only routers observe. While a rollout subscribes with a Nuwa
 * node under ANSWERS_WANTED_PATH, this router publishes a report on that application's recent responses. Each router registers itself with an
 * ephemeral node, and the rollout waits for a report from all of them, so empty reports are written too.
 */
export async function reportResponses(
  nuwa: Pick<NuwaClient, 'follow' | 'set' | 'create' | 'present'>,
  { responses, signal, log }: { responses: RecentResponses; signal: AbortSignal; log: Logger },
): Promise<{ ended: Promise<unknown> }> {
  const router = newId('router');
  /** Nuwa paths of the form `<ANSWERS_WANTED_PATH>/<application>.<node>`. */
  let subscriptions = new Set<string>();
  const round = async (): Promise<number> => {
    const applications = new Set([...subscriptions].map((path) => path.slice(ANSWERS_WANTED_PATH.length + 1).split('.')[0]!));
    for (const application of applications) {
      const report: InstanceAnswers[] = responses.of(application, performance.now());
      await writeReport(nuwa, `${ANSWERS_PATH}/${application}/${router}`, report, REPORT_TTL_MS);
    }
    return subscriptions.size > 0 ? ANSWERS_EVERY_MS : UNTIL_WOKEN_MS;
  };
  const loop = startLoop({ name: 'answers', intervalMs: ANSWERS_EVERY_MS, signal, clock: systemClock, log, round });
  const following = await keepFollowing(nuwa, ANSWERS_WANTED_PATH, {
    signal,
    log,
    onUpdate(update) {
      if (update.kind === 'snapshot') subscriptions = new Set(update.nodes.map(({ path }) => path));
      else subscriptions[update.event.kind === 'deleted' ? 'delete' : 'add'](update.event.path);
      loop.wake();
    },
  });
  const registration = await nuwa.present(`${ROUTERS_PATH}/${router}`, new Uint8Array());
  const unregister = (): Promise<void> => registration.unregister().catch(() => {}); // if this fails, the entry ends with the session
  void loop.ended.then(unregister);
  return { ended: Promise.all([loop.ended, following.ended]) };
}
