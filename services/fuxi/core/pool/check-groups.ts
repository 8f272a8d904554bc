import type { Problem } from '../../../base/problems.ts';
import type { Amounts, GroupSettings } from '../../groups-contract.ts';

/** Common misspellings of resource names. Any other unknown name could be a virtual resource that a node offers later. */
const MISSPELLINGS: Readonly<Record<string, string>> = {
  cpus: 'cpu',
  CPU: 'cpu',
  cores: 'cpu',
  memory: 'memoryMiB',
  mem: 'memoryMiB',
  memoryMib: 'memoryMiB',
};

/** Validates quota groups: finds contradictory limits and misspelled resource names. */
export function groupProblems(groups: ReadonlyMap<string, GroupSettings>): Problem[] {
  const problems: Problem[] = [];
  for (const [name, settings] of groups)
    for (const side of ['min', 'max'] as const)
      for (const resource of Object.keys(settings[side] ?? {}))
        if (Object.hasOwn(MISSPELLINGS, resource))
          problems.push({ path: `groups.${name}.${side}.${resource}`, message: `is no resource; it is called ${MISSPELLINGS[resource]}` });
  for (const [name, { min = {}, max }] of groups)
    for (const [holder, limits] of [[name, max] as const, ...limitsAbove(groups, name)])
      for (const [resource, amount] of Object.entries(min)) {
        const limit = limits?.[resource];
        if (limit === undefined || amount <= limit) continue;
        const whose = holder === name ? 'its maximum' : `the maximum of ${holder}`;
        problems.push({ path: `groups.${name}.min.${resource}`, message: `is ${amount}, but ${whose} is ${limit}` });
      }
  return problems;
}

/** The maximum of each ancestor of a group. */
function limitsAbove(groups: ReadonlyMap<string, GroupSettings>, name: string): (readonly [string, Amounts | undefined])[] {
  const parts = name.split('/');
  return parts.slice(1).map((_, i) => {
    const above = parts.slice(0, i + 1).join('/');
    return [above, groups.get(above)?.max] as const;
  });
}
