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
  const parts = (groups.has(quotaGroup) ? quotaGroup : DEFAULT_GROUP).split('/');
  const limits = parts.flatMap((_, i): QueryLimit[] => {
    const group = parts.slice(0, i + 1).join('/');
    const bytes = groups.get(group)?.queryBytesMax;
    return bytes === undefined ? [] : [{ group, bytes }];
  });
  return limits.sort((one, other) => one.bytes - other.bytes)[0];
}
