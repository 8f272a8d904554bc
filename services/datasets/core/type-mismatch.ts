/**
 * Column types of large tables are inferred from samples, so a later value may not fit its column. The error suggests the types that the document
 * should set, and the job starts again with them.
 */
import { FeitianError } from '../../base/errors.ts';
import { DatasetError, type TypeSuggestion } from '../contract.ts';
import { typesHint } from './reading-hints.ts';

/** @param what the value and its location */
export function typeMismatch(what: string, suggestion: TypeSuggestion): DatasetError {
  const advice = typesHint(suggestion).job;
  return new DatasetError('InputCorrupt', `${what}, unlike the samples of the files. ${advice}`, { details: { what, suggestion } });
}

/** The types that an error or one of its causes suggests. */
export const suggestionOf = (error: unknown): TypeSuggestion | undefined =>
  error instanceof FeitianError ? ((error.details.suggestion as TypeSuggestion | undefined) ?? suggestionOf(error.cause)) : undefined;

/** Type overrides that failures have suggested, by table and column. */
export type SuggestedTypes = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Adds the types that a failure suggests to `known`. @returns undefined if none of them is new */
export function withSuggestedTypes(known: SuggestedTypes, suggestion: TypeSuggestion | undefined): SuggestedTypes | undefined {
  const { table = '', types = {} } = suggestion ?? {};
  if (Object.entries(types).every(([column, type]) => known[table]?.[column] === type)) return undefined;
  return { ...known, [table]: { ...known[table], ...types } };
}

/** Gives a mismatch the table name that the user knows. Other errors are returned unchanged. */
export function withTableName(error: unknown, table: string): unknown {
  const suggestion = suggestionOf(error);
  return suggestion && error instanceof DatasetError ? typeMismatch(String(error.details.what), { ...suggestion, table }) : error;
}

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
  const { tasks = {} } = document as { tasks?: Record<string, { types?: SuggestedTypes }> };
  const types = withSuggestedTypes(tasks[task]?.types ?? {}, suggested);
  return types && { ...(document as Fields), tasks: { ...tasks, [task]: { ...tasks[task], types } } };
}
