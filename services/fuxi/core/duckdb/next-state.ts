/** What the next run of a task with a private database begins with. */

import type { DatabaseResult, DatabaseState, Definition, GivenDatabase, RelationChange, ResultRelation } from '../../duckdb-contract.ts';
import { shapeOf } from './names.ts';
import { createsView } from './roles.ts';

type Before = Pick<GivenDatabase, 'state' | 'stored'>;

/** Identifies the rows for the later tasks of the job, which are skipped while it stays the same. */
export function changedByOf({ state }: Before, { change }: ResultRelation, runId: string): string {
  if (change.content.kind !== 'unchanged') return runId;
  const definition = state.definitions[change.name];
  return definition && definition.stamp === change.base ? definition.changedBy : change.base!;
}

interface Run {
  /** From `lastRunKeyOf`. */
  key: string;
  /** The relations of the result, as the commit will leave them. */
  published: Record<string, Pick<Definition, 'stamp' | 'changedBy'>>;
  /** What it has read, apart from what its job has written before. */
  reads: readonly string[];
}

export function nextState({ state, stored }: Before, result: DatabaseResult, { published, key, reads }: Run): DatabaseState {
  const { setup, dlt, relations, dropped, needs } = result;
  const definitions = new Map(Object.entries(state.definitions));
  for (const name of dropped) {
    const definition = definitions.get(name);
    if (definition) definitions.set(name, { ...definition, stamp: stored[name]!.stamp, droppedId: stored[name]!.id });
  }
  for (const { database, schema, table, statements, isModel, lastBatchMs, change } of relations) {
    const { name, columns } = change;
    const shape = shapeOf({ query: queryAfter(change, stored), columns });
    definitions.set(name, { database, schema, table, statements, isModel, lastBatchMs, builtBy: key, shape, ...published[name]! });
  }
  const history = historyOf(result, state.lastRuns[key]?.history ?? []);
  const run = { needs, reads: [...new Set(reads)], writes: namesOf(relations), history };
  const lastRuns = { ...state.lastRuns, [key]: run };
  return { setup, dlt, database: state.database, definitions: Object.fromEntries(definitions), lastRuns };
}

/** Null for a table. */
function queryAfter({ name, content }: RelationChange, stored: Before['stored']): string | null {
  if (content.kind === 'unchanged') return stored[name]!.query;
  return content.kind === 'view' ? content.query : null;
}

/** The tables that go on from their own rows. Those that a selection has left out still count, because repairs must spare them. */
function historyOf({ relations, needs, declared = [] }: DatabaseResult, earlier: readonly string[]): string[] {
  const tables = relations.filter((relation) => relation.rows !== undefined && !createsView(relation));
  const carried = tables.filter(({ isModel, change }) => !isModel || needs.own.includes(change.name));
  const built = new Set(namesOf(relations));
  const unselected = earlier.filter((name) => declared.includes(name) && !built.has(name));
  return [...namesOf(carried), ...unselected];
}

const namesOf = (relations: readonly ResultRelation[]): string[] => relations.map(({ change }) => change.name);

/** The models that the task has once built, and that its project no longer has. */
export function abandonedModels({ definitions }: DatabaseState, { declared }: DatabaseResult, key: string): string[] {
  const present = new Set(declared);
  return Object.entries(definitions).flatMap(([name, { isModel, builtBy }]) =>
    isModel && builtBy === key && !present.has(name) ? name : [],
  );
}
