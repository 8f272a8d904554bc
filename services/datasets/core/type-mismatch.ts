/**
 * Column types of large tables are inferred from samples, so a later value may not fit its column. The failure message names the types that the
 * document should set. The job parses that message, sets the types itself, and starts again.
 */

/** Builds the failure message. `what`: the value and its location. `input`: the table's name, either "input" or the name of a side input. */
export const typeMismatchMessage = (what: string, types: Readonly<Record<string, string>>, input: string): string =>
  `${what}, unlike the samples of the files. What helps is "table": ${JSON.stringify({ types })} beside the "format" of ${input}`;

const ADVICE = /What helps is "table": (\{.*\}) beside the "format" of (.+)$/s;

/** Extracts the suggested types from such a message. @returns undefined for any other failure */
function suggestedTypes(failure: string): { table: string; types: Record<string, string> } | undefined {
  const [, advice, table] = ADVICE.exec(failure) ?? [];
  return advice === undefined ? undefined : { table: table!, ...(JSON.parse(advice) as { types: Record<string, string> }) };
}

/** Type overrides that failures have suggested, by table and column. */
export type SuggestedTypes = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Adds the types that a failure suggests to `known`. @returns undefined if none of them is new */
export function withSuggestedTypes(known: SuggestedTypes, failure: string): SuggestedTypes | undefined {
  const { table = '', types = {} } = suggestedTypes(failure) ?? {};
  if (Object.entries(types).every(([column, type]) => known[table]?.[column] === type)) return undefined;
  return { ...known, [table]: { ...known[table], ...types } };
}

/** Replaces the table name in such a message with the one that the user knows. */
export const withTableName = (failure: string, table: string): string =>
  failure.replace(ADVICE, (_, advice: string) => `What helps is "table": ${advice} beside the "format" of ${table}`);

type Fields = Readonly<Record<string, unknown>>;

/** Returns the document with the types that a failure of `task` or of its stages suggests, or undefined if no pipe matches. */
export function withTypesOf(document: unknown, task: string, failure: string): unknown {
  const suggested = suggestedTypes(failure);
  if (!suggested) return undefined;
  const { pipes = [] } = document as { pipes?: { source: Fields; destination: Fields }[] };
  const accessPoint = `${task.split('.')[0]}:${suggested.table}`;
  const corrected = pipes.map((pipe) => {
    if (pipe.destination.accessPoint !== accessPoint || pipe.source.filePattern === undefined) return pipe;
    const given = pipe.source.table as { types?: Fields } | undefined;
    return { ...pipe, source: { ...pipe.source, table: { ...given, types: { ...given?.types, ...suggested.types } } } };
  });
  return corrected.some((pipe, i) => pipe !== pipes[i]) ? { ...(document as Fields), pipes: corrected } : undefined;
}
