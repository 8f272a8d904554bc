import { hasCode } from '../../../base/errors.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import { storedDrains } from '../../settings-contract.ts';

/** FuxiMaster's method `drain`: stores in Nuwa that a node gets no new work. A null `reason` undoes that, with `changed` false if it wasn't drained. */
export function createDrain(nuwa: NuwaClient) {
  return async ({ node, reason }: { node: string; reason: string | null }): Promise<{ changed: boolean }> => {
    const path = storedDrains.nodeOf(node);
    const value = Buffer.from(JSON.stringify(reason));
    try {
      if (reason === null) await nuwa.delete(path);
      else await nuwa.create(path, value, { parents: true });
    } catch (error) {
      if (hasCode(error, 'NodeExists')) await nuwa.set(path, value);
      else if (hasCode(error, 'NoNode')) return { changed: false };
      else throw error;
    }
    return { changed: true };
  };
}
