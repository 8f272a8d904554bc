import type { Guest } from '../../services/ecs/contract.ts';
import type { Database } from '../../services/rds/contract.ts';

type Field = keyof Database | keyof Guest;

/** What a field of a database's or guest's record means to users, from the most significant one. */
const SUBJECTS: readonly [Field, string][] = [
  ['version', 'the version of Postgres'],
  ['upgrade', 'the state of the upgrade'],
  ['oldVersion', 'the state of the upgrade'],
  ['newExtensions', 'the extensions'],
  ['build', 'the build of Postgres'],
  ['isReplicated', 'whether it has standbys'],
  ['moveTo', 'the state of the migration'],
  ['nextPrimary', 'the state of the switchover'],
  ['node', 'that it has left its node'],
  ['nodes', 'where it runs'],
  ['snapshots', 'the list of snapshots'],
  ['stuck', 'the failure'],
];

/** Labels the update of a record in the Web UI's timeline. */
export function changeSummary(change: Partial<Record<Field, unknown>>): string {
  if ('state' in change || 'phase' in change) return `mark it as ${change.state ?? change.phase ?? 'ready'}`;
  if (change.wanted) return `record that it should be ${change.wanted}`;
  return `record ${SUBJECTS.find(([field]) => field in change)?.[1] ?? 'the settings'}`;
}
