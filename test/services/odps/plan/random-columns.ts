import type { Random } from '../../../../services/base/random.ts';

/** An `opaque` value is only passed on. It may be nested, or depend on the order of rows in its last digits. */
export type Type = 'number' | 'text' | 'double' | 'date' | 'opaque';

export interface Column {
  name: string;
  type: Type;
}

export interface Value {
  sql: string;
  type: Type;
}

/** Those that can be compared, grouped and sorted. */
export const exact = (columns: readonly Column[]): Column[] => columns.filter(({ type }) => type !== 'opaque');

export const namesOf = (columns: readonly Column[]): string => columns.map(({ name }) => name).join(', ');

export const pickWith =
  (random: Random) =>
  <T>(values: readonly T[]): T =>
    values[random.int(values.length)]!;

export function randomOrder(random: Random, columns: readonly Column[]): string {
  const pick = pickWith(random);
  return columns.map(({ name }) => `${name} ${pick(['asc', 'desc'])} nulls ${pick(['first', 'last'])}`).join(', ');
}
