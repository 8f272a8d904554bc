/** What the next run of a task with a private database begins with. */

import type { DatabaseResult, DatabaseState, Definition, GivenDatabase, Relation, ResultRelation } from '../../duckdb-contract.ts';
import { shapeOf } from './names.ts';

type Before = Pick<GivenDatabase, 'state' | 'stored'>;

/** Identifies the rows for the later tasks of the job, which are skipped while it stays the same. */
export function changedByOf({ state }: Before, { change }: ResultRelation, runId: string): string {
  if (change.content.kind !== 'unchanged') return runId;
  const definition = state.definitions[change.name];
  return definition && definition.stamp === change.base ? definition.changedBy : change.base!;
}

interface Run {
  runId: string;
  /** From `lastRunKeyOf`. */
  key: string;
  /** The relations of the result, as the commit will leave them. */
  published: Record<string, Pick<Relation, 'stamp'>>;
  /** What it has read, apart from what its job has written before. */
  reads: readonly string[];
}

export function nextState(
  before: Before,
  { setup, relations, dropped, needs }: DatabaseResult,
  { published, runId, key, reads }: Run,
): DatabaseState {
  const { state, stored } = before;
  const definitions = new Map(Object.entries(state.definitions));
  for (const name of dropped) {
    const definition = definitions.get(name);
    if (definition) definitions.set(name, { ...definition, stamp: stored[name]!.stamp, isDropped: true });
  }
  for (const relation of relations) {
    const { schema, table, statements, isModel, change } = relation;
    const { name, columns, content } = change;
    const query = content.kind === 'unchanged' ? stored[name]!.query : content.kind === 'view' ? content.query : null;
    const version = { shape: shapeOf({ query, columns }), stamp: published[name]!.stamp, changedBy: changedByOf(before, relation, runId) };
    definitions.set(name, { schema, table, statements, isModel, builtBy: key, ...version } satisfies Definition);
  }
  const history = relations.filter(({ isModel, rows, change }) => rows !== undefined && (!isModel || needs.own.includes(change.name)));
  const run = { needs, reads: [...new Set(reads)], writes: namesOf(relations), history: namesOf(history) };
  return { setup, definitions: Object.fromEntries(definitions), lastRuns: { ...state.lastRuns, [key]: run } };
}

const namesOf = (relations: readonly ResultRelation[]): string[] => relations.map(({ change }) => change.name);

/** The models that the task has once built, and that its project no longer has. */
export function abandonedModels({ definitions }: DatabaseState, { declared }: DatabaseResult, key: string): string[] {
  const present = new Set(declared);
  return Object.entries(definitions).flatMap(([name, { isModel, builtBy }]) =>
    isModel && builtBy === key && !present.has(name) ? name : [],
  );
}
