import type { NuwaCode } from '../../contract.ts';
import type { Refused } from './command.ts';
import { parsePath } from './path.ts';
import type { TreeState } from './state.ts';

/** The reply that rejects a command to Nuwa's tree. */
export function refused(state: TreeState, code: NuwaCode, reason: string): Refused {
  return { kind: 'refused', code, reason, revision: state.revision };
}

/** The reply to a command for a path at which Nuwa's tree has no node: NoNode, or BadPath if the path is invalid. */
export function refuseMissing(state: TreeState, path: string): Refused {
  const { problem } = parsePath(path);
  return problem === undefined ? refused(state, 'NoNode', `${path} does not exist`) : refused(state, 'BadPath', `${path}: ${problem}`);
}
