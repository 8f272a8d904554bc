/** Reports mismatches between a node's Postgres build (binaries) and its data's collation versions and extensions, and settings that were reverted. */
import { quantity } from '../../base/units.ts';
import type { Database } from '../contract.ts';
import type { DatabaseInstance, Inventory } from '../keeper-contract.ts';
import type { Finding } from './findings.ts';

/** The collations whose version in the build (`actual`) differs from the version that sorted the indexes (`recorded`). */
export const changedCollations = (inventory: Inventory | undefined): string[] => [
  ...new Set(inventory?.collations.filter(({ recorded, actual }) => recorded !== actual).map(({ name }) => name)),
];

/** Whether a standby would return the same query results as its primary. */
export const servesReads = (inventory: Inventory | undefined): boolean =>
  changedCollations(inventory).length === 0 && !inventory?.missingExtensions.length;

export const notesOnRebuild = (indexes: number): string[] =>
  indexes === 0 ? [] : [`Rebuilt ${quantity(indexes, 'index', 'indexes')}, because this build of Postgres has other collation rules`];

export function buildMismatchFindings({ name }: Pick<Database, 'name'>, instances: readonly DatabaseInstance[]): Finding[] {
  return instances.flatMap(({ node, state, problem, build, doubtfulSubscriptions, revertedSettings }): Finding[] => {
    if (revertedSettings && !doubtfulSubscriptions && servesReads(build?.inventory))
      return revertedSettings.map((note) => ({
        problem: `on ${node}, ${note}`,
        advice: `set it again with a value that works. This warning ends with: feitian rds restart ${name}`,
      }));
    if (doubtfulSubscriptions)
      return [
        {
          problem: `the subscription ${doubtfulSubscriptions.join(', ')} ran on ${node} before the indexes were rebuilt, and may have missed updates and deletes`,
          advice: `compare its tables with those of the publisher. This warning ends with: feitian rds restart ${name}`,
        },
      ];
    const [changed, missing] = [changedCollations(build?.inventory).join(', '), build?.inventory.missingExtensions.join(', ')];
    const effect = state === 'standby' ? ', so it serves no reads' : '';
    if (missing)
      return [{ problem: `Postgres on ${node} lacks the extension ${missing}${effect}`, advice: 'install the extension on that node' }];
    if (!changed || problem !== undefined) return [];
    const cause = `Postgres on ${node} has another version of the collation ${changed}`;
    if (state !== 'standby') return [{ problem: `${cause}, so it rebuilds indexes`, advice: 'wait: it opens afterwards' }];
    return [
      {
        problem: `${cause}${effect}, and must rebuild indexes if it takes over`,
        advice: `install the primary's build there and run: feitian rds upgrade ${name}. Or move the instance: feitian rds set ${name} --leave ${node}`,
      },
    ];
  });
}
