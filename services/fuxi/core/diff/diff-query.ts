/**
 * The query that compares the rows of two tables. Each row becomes a JSON list of texts, and equal rows of both sides cancel out, so neither order nor
 * duplicates matter. What is left is matched by key. It has only groupings and no join, so it runs in stages at any size.
 */

import { quoted, quotedName } from '../../../base/sql-quote.ts';
import { isNumberType } from '../../../datasets/core/number-type.ts';
import type { InstanceValues } from '../../contract.ts';
import { CHANGE_KINDS, type ChangeKind, type Changes, type OutputDiff } from '../../trials-contract.ts';

export interface DiffColumn {
  name: string;
  type: string;
}

export interface DiffSide {
  columns: readonly DiffColumn[];
  /** A table reference. Absent if the side has no rows to compare. */
  from?: string | undefined;
}

/** Six examples must fit the result of a task. */
const EXAMPLE_LENGTH_MAX = 300;
const VALUE_LENGTH_MAX = 80;

const columnOf = ({ columns }: DiffSide, name: string): DiffColumn | undefined =>
  columns.find((each) => each.name.toLowerCase() === name.toLowerCase());

export const changedColumns = (before: DiffSide, after: DiffSide): OutputDiff['columns'] =>
  [...after.columns, ...before.columns.filter(({ name }) => !columnOf(after, name))]
    .map(({ name }) => ({ name, before: columnOf(before, name)?.type, after: columnOf(after, name)?.type }))
    .filter((types) => types.before !== types.after);

/** The key, if both sides have its columns. */
export const usableKey = (sides: readonly DiffSide[], key: string[] | undefined): string[] | undefined =>
  key?.every((name) => sides.every((side) => columnOf(side, name))) ? key : undefined;

/** It gives the rows `kind`, `count` and `example`, two for each kind of change. One of the sides must have rows. */
export function diffQuery(before: DiffSide, after: DiffSide, key: readonly string[] | undefined): string {
  const sides = [before, after].filter(({ from }) => from);
  const keyNames = key?.map((name) => columnOf(sides[0]!, name)!.name) ?? [];
  const names = [...new Set([...keyNames, ...sides[0]!.columns.map(({ name }) => name)])].filter((name) =>
    sides.every((side) => columnOf(side, name)),
  );
  const textOf = (name: string): string => {
    const [types, text] = [[...new Set(sides.map((side) => columnOf(side, name)!.type))], `side.${quotedName(name)}::varchar`];
    // 2, 2.0 and 2.00 are one number.
    return types.length > 1 && types.every(isNumberType) ? String.raw`regexp_replace(${text}, '\.0*$|(\.\d*[1-9])0+$', '\1')` : text;
  };
  const listOf = (columns: readonly string[]): string => `json_array(${columns.map(textOf).join(', ') || 'null'})::varchar`;
  const rows = sides.map(
    (side) =>
      `select ${key ? listOf(keyNames) : `''`} as k, ${listOf(names)} as r, ${side === before ? -1 : 1} as n from (from ${side.from}) side`,
  );
  const counts = { changed: 'least(came, went)', added: 'greatest(came - went, 0)', removed: 'greatest(went - came, 0)' };
  const pairs = { changed: `old_row || ',' || new_row`, added: `new_row || ',' || new_row`, removed: `old_row || ',' || old_row` };
  const totals = CHANGE_KINDS.flatMap((kind) => [
    `coalesce(sum(${counts[kind]}), 0)::bigint as ${kind}`,
    ...['min', 'max'].map((end) => `${end}(if(${counts[kind]} > 0, ${pairs[kind]}, null)) as ${kind}_${end}`),
  ]);
  const twice = (expression: (kind: ChangeKind, end: string) => string): string =>
    `unnest([${CHANGE_KINDS.flatMap((kind) => [expression(kind, 'min'), expression(kind, 'max')])}])`;
  return `with sides as (${rows.join(' union all ')}),
    net as (select k, r, sum(n)::bigint as n from sides group by k, r having sum(n) <> 0),
    matched as (
      select sum(greatest(n, 0))::bigint as came, sum(greatest(-n, 0))::bigint as went, min(if(n > 0, r, null)) as new_row, min(if(n < 0, r, null)) as old_row
      from net group by ${key ? 'k' : 'r'}
    ),
    examples as (
      select ${twice((kind) => quoted(kind))} as kind, ${twice((kind) => kind)} as count, ${twice((kind, end) => `${kind}_${end}`)} as texts
      from (select ${totals.join(', ')} from matched)
    )
    select kind, count, ${exampleSql(names, keyNames.length)} as example
    from (select *, '[' || texts || ']' as pair from examples)`;
}

/** Such as `id = 7, total = 10 → 12`. A changed row shows only its key and what has changed. */
function exampleSql(names: readonly string[], keyLength: number): string {
  const shortened = (text: string, length: number): string => `if(length(${text}) > ${length}, left(${text}, ${length}) || '…', ${text})`;
  const parts = names.map((name, i) => {
    const [before, after] = [`json_extract_string(pair, '$[0][${i}]')`, `json_extract_string(pair, '$[1][${i}]')`];
    const shown = (value: string): string => `coalesce(${shortened(value, VALUE_LENGTH_MAX)}, 'NULL')`;
    return `${quoted(`${name} = `)} || ${shown(before)} || case when ${before} is distinct from ${after} then ' → ' || ${shown(after)} when ${i < keyLength} or kind <> 'changed' then '' end`;
  });
  return shortened(`concat_ws(', ', ${parts.join(', ') || 'null'})`, EXAMPLE_LENGTH_MAX);
}

export const changesBy = (changeOf: (kind: ChangeKind) => Changes[ChangeKind]): Changes => ({
  changed: changeOf('changed'),
  added: changeOf('added'),
  removed: changeOf('removed'),
});

/** @param rows the result of `diffQuery` */
export const rowChanges = (rows: readonly InstanceValues[]): Changes =>
  changesBy((kind) => {
    const own = rows.filter((row) => row.kind === kind && Number(row.count) > 0);
    return { count: Number(own[0]?.count ?? 0), examples: [...new Set(own.map(({ example }) => String(example)))].sort() };
  });
