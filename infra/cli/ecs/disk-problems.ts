import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { quantity } from '../../../services/base/units.ts';
import { diskPath, type Guest } from '../../../services/ecs/contract.ts';
import { connectMasters } from '../../../services/pangu/client/masters.ts';
import type { FsckProblem } from '../../../services/pangu/repair-contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';

const PAGE = 2_000;
const PAGE_TIMEOUT_MS = 5_000;

/** Checks the Pangu replicas of a guest's disk, for `ecs status`. The guest notices a lost chunk only when it reads it, maybe weeks later. */
export async function diskProblems({ cluster, kuafu }: ClusterConnection, guest: Guest): Promise<string[]> {
  const [masters, path] = [connectMasters(kuafu, cluster.name), diskPath(guest)];
  const found: FsckProblem[] = [];
  try {
    let after: string | undefined;
    do {
      const page = await masters.fsckChunks({ path, limit: PAGE, verify: false, after }, { timeoutMs: PAGE_TIMEOUT_MS });
      found.push(...page.problems);
      after = page.next;
    } while (after !== undefined);
  } catch (error) {
    // A guest with a `phase` is being created or removed, so its disk may not exist.
    if (hasCode(error, 'PermissionDenied') || guest.phase) return [];
    return [`its disk could not be checked: ${messageOf(error)}`];
  }
  const lost = found.filter(({ kind }) => kind === 'unavailable').length;
  return lost > 0 ? [`${quantity(lost, 'chunk')} of its disk cannot be read from any node; see: feitian fs fsck ${shellWord(path)}`] : [];
}
