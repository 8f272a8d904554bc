/** Validators for DuckDB's JSON plan (see `known-plan.ts`). Each throws CannotSplit for an unknown value, so that the query runs as one task. */
import { CannotSplit } from './cannot-split.ts';

/** @param field path of the value, such as `LOGICAL_GET.names` */
export type Check = (value: unknown, field: string) => void;
export type Fields = Readonly<Record<string, Check>>;

export const where =
  (isKnown: (value: unknown) => boolean): Check =>
  (value, field) => {
    if (!isKnown(value)) throw new CannotSplit(`its plan has an unknown value in ${field}`);
  };

/** Accepts anything. Use it for fields that don't affect the rows, such as names and executor hints. */
export const ignored: Check = () => {};
/** Accepts any number, string or boolean. The code that reads the field must handle or refuse every value. */
export const scalar: Check = where((value) => value !== undefined && typeof value !== 'object');
export const empty: Check = where((value) => Array.isArray(value) && value.length === 0);
export const oneOf = (...known: unknown[]): Check => where((value) => known.includes(value));

export const optional =
  (check: Check): Check =>
  (value, field) => {
    if (value !== undefined && value !== null) check(value, field);
  };

export const listOf =
  (check: Check, length?: number): Check =>
  (value, field) => {
    where((list) => Array.isArray(list) && list.length === (length ?? list.length))(value, field);
    for (const item of value as unknown[]) check(item, field);
  };

/** An object with these fields and no others. */
export const object =
  (fields: Fields): Check =>
  (value, field) => {
    where((given) => typeof given === 'object' && given !== null)(value, field);
    const given = value as Record<string, unknown>;
    const unknown = Object.keys(given).find((name) => !Object.hasOwn(fields, name));
    if (unknown !== undefined) throw new CannotSplit(`its plan has the unknown field ${field}.${unknown}`);
    for (const [name, check] of Object.entries(fields)) check(given[name], `${field}.${name}`);
  };

/** A tagged union: the value of the field `tag` selects the other fields from `kinds`. `noun` names the object in the error message. */
export function union(noun: string, tag: string, kinds: Readonly<Record<string, Fields>>, common: Fields = {}): Check {
  const checks = new Map(Object.entries(kinds).map(([kind, fields]) => [kind, object({ [tag]: ignored, ...common, ...fields })]));
  return (value) => {
    const kind = String((value as Record<string, unknown> | null | undefined)?.[tag]);
    const check = checks.get(kind);
    if (!check) throw new CannotSplit(`it has the ${noun} ${kind}`);
    check(value, kind);
  };
}
