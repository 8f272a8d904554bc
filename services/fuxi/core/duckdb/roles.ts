/** Decides what a private database begins with, so that a run fetches only the rows that it may read. */

import { ownValue } from '../../../base/own-value.ts';
import type { Definition, GivenRelation, Needs, Relation, Role } from '../../duckdb-contract.ts';
import { shapeOf } from './names.ts';

export interface Surroundings {
  isDbt: boolean;
  needs: Needs;
  definitions: Readonly<Record<string, Definition>>;
  /** The published relations that the program can see. */
  stored: readonly Relation[];
  /** The tables that earlier tasks of the job have written. Their columns are absent if only a query can tell them. */
  pending: readonly Omit<GivenRelation, 'role'>[];
}

/** Whether the statements of a definition still give the relation. They don't after `alter table` or `create or replace view`. */
export const fits = (definition: Definition | undefined, relation: Relation): definition is Definition =>
  definition !== undefined && definition.statements.length > 0 && definition.shape === shapeOf(relation);

/** Also true for a view that was published as a table. */
export const createsView = ({ statements }: Pick<Definition, 'statements'>): boolean => statements[0]?.startsWith('CREATE VIEW') === true;

/** Whether the program must create the relation again if it needs it. */
function isWithheld(definition: Definition, relation: Relation): boolean {
  if (definition.droppedId === relation.id) return true;
  // A table in place of a hook's view of a file would keep the hook from creating that view.
  const isViewOfHook = definition.statements.length === 0 && !definition.isModel;
  return isViewOfHook && definition.shape === shapeOf(relation);
}

export const hasRows = (role: Role): boolean => role === 'table' || role === 'source';

export function chooseRoles({ isDbt, needs, definitions, stored, pending }: Surroundings): GivenRelation[] {
  const sources = new Set(needs.sources);
  const own = new Set(needs.own);
  const unnamed = new Set(Object.values(needs.unnamed).flat());
  const isRead = (name: string): boolean => !isDbt || sources.has(name) || own.has(name) || unnamed.has(name);

  function roleOf(relation: Relation): Role | undefined {
    const { name, query, isPartitioned } = relation;
    const definition = ownValue(definitions, name);
    if (definition && isWithheld(definition, relation)) return undefined;
    if (query !== null && fits(definition, relation)) return 'view';
    // Nothing declares what a hook does with a table that it has created.
    const isOfHook = definition !== undefined && !definition.isModel;
    if ((isRead(name) || isOfHook) && query === null && !isPartitioned) return 'table';
    return isRead(name) ? 'source' : 'stub';
  }

  const given = new Map<string, GivenRelation>();
  for (const relation of stored) {
    const role = roleOf(relation);
    const { name, spelling, columns, query } = relation;
    if (role) given.set(name, { name, role, spelling, columns, isView: query !== null });
  }
  for (const relation of pending) {
    const { name } = relation;
    const published = given.get(name);
    const role = isRead(name) ? 'source' : 'stub';
    // The views and macros of the last run need the columns of a stub.
    const columns = relation.columns ?? (role === 'stub' ? published?.columns : undefined);
    const isView = relation.isView ?? published?.isView;
    given.set(name, {
      name,
      role,
      columns,
      isView,
      isPending: true,
      spelling: (published ?? relation).spelling,
      mayHaveOtherColumns: !relation.columns,
    });
  }
  return [...given.values()];
}
