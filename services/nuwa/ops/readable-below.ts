import { type Caller, callerMay } from '../../kuafu/guard-contract.ts';
import { isUnder } from '../core/tree/path.ts';
import { pathResource, ZHONGKUI_PATH } from '../core/tree/resources.ts';

/**
 * Removes the nodes or events that the caller may not read from what it found below `path`, which it may read. A right covers all that is below its
 * path, except that the right to read the root does not cover `/zhongkui`.
 */
export function readableBelow<Found extends { path: string }>(path: string, found: Found[], caller: Caller, cluster: string): Found[] {
  if (path !== '/' || callerMay(caller, 'read', pathResource({ path: ZHONGKUI_PATH }, cluster))) return found;
  return found.filter((each) => !isUnder(each.path, ZHONGKUI_PATH, true));
}
