import { applyBatch } from '../../../../../services/nuwa/core/tree/apply.ts';
import type { Applied, Command, EntryPosition } from '../../../../../services/nuwa/core/tree/command.ts';
import type { TreeState } from '../../../../../services/nuwa/core/tree/state.ts';

/** Applies an entry with a single command. */
export function apply(state: TreeState, command: Command, entry: EntryPosition): Applied {
  return applyBatch(state, [command], entry)[0]!;
}
