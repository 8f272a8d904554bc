/** Finds the problems of a Nuwa Raft group, one line each, for `feitian nuwa status` and `check`. Unresponsive servers have the state `silent`. */
import { setTimeout as delay } from 'node:timers/promises';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { askNuwaServers, type GroupView, groupViewOf } from '../../connect/nuwa-group.ts';
import { quantity } from '../../terminal/units.ts';

export function groupProblems({ leader, servers }: GroupView): string[] {
  const problems = servers.flatMap(({ id, state, status, problem }) => {
    if (state === 'silent') return [`${id} does not answer${problem ? `: ${problem}` : ''}`];
    const reported = (status?.problems ?? []).map((each) => `${id}: ${each}`);
    if (status?.writable === false && reported.length === 0) reported.push(`${id} cannot write its log`);
    if (state === 'outsider' && reported.length === 0) reported.push(`${id} answers and is not in the group`);
    return reported;
  });
  if (leader === undefined) problems.push('no leader: nothing can be changed until more than half of the servers can reach each other');
  const leading = servers.filter(({ status }) => status?.role === 'leader').map(({ id, status }) => `${id} ${status!.term}`);
  if (new Set(leading.map((each) => each.split(' ')[1])).size < leading.length)
    problems.push(`several leaders in the same term: ${leading.join(', ')}`);
  return problems;
}

/** Followers of a busy group are always a few dozen entries behind. More than this means that a follower cannot keep up. */
const LAG_ENTRIES_MAX = 10_000;

/** Like `groupProblems`, plus lagging followers, which are harmless as long as the leader is up. */
export function strictGroupProblems(view: GroupView): string[] {
  const lags = view.servers.filter(({ state, lag = 0 }) => state !== 'silent' && lag > LAG_ENTRIES_MAX);
  return [...groupProblems(view), ...lags.map(({ id, lag }) => `${id} lags by ${quantity(lag!, 'entry', 'entries')}`)];
}

/** A healthy server applies everything that is already committed well within this time. */
const CATCH_UP_MS_MAX = 5_000;
const POLL_MS = 100;

/** Waits until all servers have what the leader has committed now. `late` lists the servers that do not get there in time. */
export async function waitForCatchUp(
  kuafu: KuafuClient,
  addresses: readonly string[],
): Promise<{ view: GroupView; late: { id: string; appliedIndex: number; wanted: number }[] }> {
  let wanted: number | undefined;
  for (const untilMs = performance.now() + CATCH_UP_MS_MAX; ; await delay(POLL_MS)) {
    const view = groupViewOf(await askNuwaServers(kuafu, addresses));
    wanted ??= view.servers.find(({ id }) => id === view.leader)?.status?.commitIndex;
    if (wanted === undefined) return { view, late: [] };
    const late = view.servers.flatMap(({ id, state, status }) =>
      status && state !== 'outsider' && status.appliedIndex < wanted! ? [{ id, appliedIndex: status.appliedIndex, wanted: wanted! }] : [],
    );
    if (late.length === 0 || performance.now() > untilMs) return { view, late };
  }
}
