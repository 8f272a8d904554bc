/**
 * Column types of large tables are inferred from samples, so a later value may not fit its column. The failure message names the types that the
 * document should set. DuckDB's `error()` carries only text, so the runner reads them back from it, and the job starts again with them.
 */
import { tryOr } from '../../base/errors.ts';
import type { TypeSuggestion } from '../contract.ts';

/** Builds the failure message. `what`: the value and its location. `input`: the table's name, either "input" or the name of a side input. */
export const typeMismatchMessage = (what: string, types: Readonly<Record<string, string>>, input: string): string =>
  `${what}, unlike the samples of the files. What helps is "table": ${JSON.stringify({ types })} beside the "format" of ${input}`;

const ADVICE = /What helps is "table": (\{.*\}) beside the "format" of (.+)$/s;

/** Extracts the suggested types from such a message. @returns undefined for any other failure */
export function suggestionIn(failure: string): TypeSuggestion | undefined {
  const [, advice, table] = ADVICE.exec(failure) ?? [];
  return advice === undefined ? undefined : tryOr(() => ({ table: table!, types: { ...JSON.parse(advice).types } }), undefined);
}

/** Type overrides that failures have suggested, by table and column. */
export type SuggestedTypes = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Adds the types that a failure suggests to `known`. @returns undefined if none of them is new */
export function withSuggestedTypes(known: SuggestedTypes, suggestion: TypeSuggestion | undefined): SuggestedTypes | undefined {
  const { table = '', types = {} } = suggestion ?? {};
  if (Object.entries(types).every(([column, type]) => known[table]?.[column] === type)) return undefined;
  return { ...known, [table]: { ...known[table], ...types } };
}

/** Replaces the table name in such a message with the one that the user knows. */
export const withTableName = (failure: string, table: string): string =>
  failure.replace(ADVICE, (_, advice: string) => `What helps is "table": ${advice} beside the "format" of ${table}`);

type Fields = Readonly<Record<string, unknown>>;

/** Returns the document with the types that a failure of `task` suggests, or undefined if no pipe matches. */
export function withPipeTypes(document: unknown, task: string, suggested: TypeSuggestion): unknown {
  const { pipes = [] } = document as { pipes?: { source: Fields; destination: Fields }[] };
  const accessPoint = `${task}:${suggested.table}`;
  const corrected = pipes.map((pipe) => {
    if (pipe.destination.accessPoint !== accessPoint || pipe.source.filePattern === undefined) return pipe;
    const given = pipe.source.table as { types?: Fields } | undefined;
    return { ...pipe, source: { ...pipe.source, table: { ...given, types: { ...given?.types, ...suggested.types } } } };
  });
  return corrected.some((pipe, i) => pipe !== pipes[i]) ? { ...(document as Fields), pipes: corrected } : undefined;
}

/** Corrects the column types in the task's own `types`, for an input table that no pipe names. */
export function withTaskTypes(document: unknown, task: string, suggested: TypeSuggestion): unknown {
  const { tasks } = document as { tasks: Record<string, { types?: SuggestedTypes }> };
  const types = withSuggestedTypes(tasks[task]?.types ?? {}, suggested);
  return types && { ...(document as Fields), tasks: { ...tasks, [task]: { ...tasks[task], types } } };
}
