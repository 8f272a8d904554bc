import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { RecipeContext } from './context.ts';

/**
 * Generates unique, increasing numbers from the version of the node at `path`, whose value stays empty: each `set` increases the version. So a number
 * takes one change, without conflicts, however many clients ask at once. A number is skipped if its reply was lost for good, or if the request was
 * repeated in a new session after the old one expired. Deleting the node would start again at 1, so do not delete it.
 */
export async function nextNumber({ rpc, sessions }: RecipeContext, path: string): Promise<number> {
  const value = new Uint8Array();
  for (;;) {
    try {
      return (await sessions.write((id) => rpc.set({ ...id, path, value }))).version;
    } catch (error) {
      if (!hasCode(error, 'NoNode')) throw error;
    }
    await sessions.write((id) => rpc.create({ ...id, path, value, parents: true })).catch(ignoreCodes('NodeExists'));
  }
}
