import { hasCode } from '../../../base/errors.ts';
import type { Problem } from '../../../base/problems.ts';
import type { NuwaClient, Operation } from '../../../nuwa/contract.ts';
import { groupProblems } from '../../core/pool/check-groups.ts';
import type { GroupSettings } from '../../groups-contract.ts';
import { storedGroups } from '../../settings-contract.ts';

const TRIES = 5;

/** FuxiMaster's method `setGroups`: validates changed quota groups and stores them in Nuwa, where each FuxiMaster watches them. */
export function createSetGroups(nuwa: NuwaClient) {
  return async (change: { groups: Record<string, GroupSettings | null>; replace: boolean }): Promise<{ problems: Problem[] }> => {
    for (let tries = 1; ; tries++) {
      const { children } = await nuwa.list(storedGroups.path);
      const stored = new Map(children.map((node) => storedGroups.read(node)).filter((found) => found !== undefined));
      const groups = new Map(change.replace ? [] : stored);
      for (const [name, settings] of Object.entries(change.groups)) {
        if (settings === null) groups.delete(name);
        else groups.set(name, settings);
      }
      const problems = groupProblems(groups);
      if (problems.length > 0) return { problems };
      const operations: Operation[] = [...groups]
        .filter(([name, settings]) => stored.get(name) !== settings)
        .map(([name, settings]) => ({
          kind: stored.has(name) ? 'set' : 'create',
          path: storedGroups.nodeOf(name),
          value: Buffer.from(JSON.stringify(settings)),
        }));
      for (const name of stored.keys()) if (!groups.has(name)) operations.push({ kind: 'delete', path: storedGroups.nodeOf(name) });
      if (operations.length === 0) return { problems };
      try {
        await nuwa.transact(operations);
        return { problems };
      } catch (error) {
        // A concurrent call has changed the same groups: retry.
        if (tries === TRIES || !(hasCode(error, 'NodeExists') || hasCode(error, 'NoNode'))) throw error;
      }
    }
  };
}
