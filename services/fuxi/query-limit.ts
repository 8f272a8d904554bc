import { hasCode } from '../base/errors.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { DEFAULT_GROUP } from './groups-contract.ts';
import { storedGroups } from './settings-contract.ts';

export interface QueryLimit {
  group: string;
  bytes: number;
}

/** The strictest limit on the bytes that one SQL query may read, among a quota group and its ancestors. Undefined if there is none. */
export async function queryLimit(nuwa: Pick<NuwaClient, 'list'>, quotaGroup: string): Promise<QueryLimit | undefined> {
  const { children } = await nuwa.list(storedGroups.path).catch((error) => {
    // No FuxiMaster has run yet.
    if (!hasCode(error, 'NoNode')) throw error;
    return { children: [] };
  });
  const groups = new Map(children.map((node) => storedGroups.read(node)).filter((found) => found !== undefined));
  const parts = quotaGroup.split('/');
  const configured = parts.map((_, i) => parts.slice(0, i + 1).join('/')).filter((group) => groups.has(group));
  const limits = (configured.length > 0 ? configured : [DEFAULT_GROUP]).flatMap((group): QueryLimit[] => {
    const bytes = groups.get(group)?.queryBytesMax;
    return bytes === undefined ? [] : [{ group, bytes }];
  });
  return limits.sort((one, other) => one.bytes - other.bytes)[0];
}
