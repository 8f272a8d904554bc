import { systemClock } from '../../base/clock.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop, UNTIL_WOKEN_MS } from '../../base/loop.ts';
import { ANSWERS_EVERY_MS, ANSWERS_PATH, ANSWERS_WANTED_PATH, type InstanceAnswers, ROUTERS_PATH } from '../../dayu/answers-contract.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { RecentResponses } from '../core/recent-answers.ts';
import { writeReport } from './write-report.ts';

const REPORT_TTL_MS = 3_000;

/**
 * A rollout's gate compares the errors and latency ("answers") of new and old instances, which routers observe. While a rollout requests them under
 * ANSWERS_WANTED_PATH, this router publishes its figures in Nuwa. The rollout waits for a report from every router that has registered (`present`),
 * so empty reports are written too.
 */
export async function reportAnswers(
  nuwa: Pick<NuwaClient, 'follow' | 'set' | 'create' | 'present'>,
  { answers, signal, log }: { answers: RecentResponses; signal: AbortSignal; log: Logger },
): Promise<{ ended: Promise<unknown> }> {
  const router = newId('router');
  let requestPaths = new Set<string>();
  const round = async (): Promise<number> => {
    const applications = new Set([...requestPaths].map((path) => path.slice(ANSWERS_WANTED_PATH.length + 1).split('.')[0]!));
    for (const application of applications) {
      const report: InstanceAnswers[] = answers.of(application, performance.now());
      await writeReport(nuwa, `${ANSWERS_PATH}/${application}/${router}`, report, REPORT_TTL_MS);
    }
    return requestPaths.size > 0 ? ANSWERS_EVERY_MS : UNTIL_WOKEN_MS;
  };
  const loop = startLoop({ name: 'answers', intervalMs: ANSWERS_EVERY_MS, signal, clock: systemClock, log, round });
  const following = await keepFollowing(nuwa, ANSWERS_WANTED_PATH, {
    signal,
    log,
    take(news) {
      if (news.kind === 'snapshot') requestPaths = new Set(news.nodes.map(({ path }) => path));
      else requestPaths[news.event.kind === 'deleted' ? 'delete' : 'add'](news.event.path);
      loop.wake();
    },
  });
  const presence = await nuwa.present(`${ROUTERS_PATH}/${router}`, new Uint8Array());
  const withdraw = (): Promise<void> => presence.unregister().catch(() => {}); // if this fails, the entry ends with the session
  void loop.ended.then(withdraw);
  return { ended: Promise.all([loop.ended, following.ended]) };
}
