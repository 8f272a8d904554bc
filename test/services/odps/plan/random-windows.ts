import type { Random } from '../../../../services/base/random.ts';
import { randomAggregate } from './random-aggregates.ts';
import { type Column, pickWith, randomOrder, type Type, type Value } from './random-columns.ts';

const RANGE_OFFSETS: Partial<Record<Type, readonly string[]>> = {
  number: ['0', '1', '2', '13', '1.5'],
  double: ['0', '1', '1.5'],
  date: ['0', '1', 'interval 1 day', 'interval 12 hours'],
};

export function randomPartition(random: Random, columns: readonly Column[]): string {
  const pick = pickWith(random);
  const { name } = pick(columns);
  return pick(['', `partition by ${name} `, `partition by ${name} `, `partition by ${name} is null, ${pick(columns).name} `]);
}

/**
 * A window function with one right answer: where the order of peers matters, the window is ordered by all columns, so that peers are identical rows.
 * @param columns all that the rows have. None is opaque
 */
export function randomWindow(random: Random, columns: readonly Column[]): Value {
  const pick = pickWith(random);
  const [key, value] = [pick(columns), pick(columns)];
  const partition = randomPartition(random, columns);
  const [byKey, byAll] = [[key], [key, ...columns]].map((order) => `${partition}order by ${randomOrder(random, order)}`);
  const rows = `${byAll} ${randomFrame(random, 'rows', ['0', '1', '3'])}`;
  const range = `${byKey} ${randomFrame(random, 'range', RANGE_OFFSETS[key.type] ?? [])}`;
  const groups = `${byKey} ${randomFrame(random, 'groups', ['0', '1', '2'])}`;
  const nulls = pick(['', ' ignore nulls']);
  const aggregate = (): Value => randomAggregate(random, columns, ` over (${pick([partition, byKey, rows, range, range, range, groups])})`);
  const other = (): Value =>
    pick<Value>([
      { sql: `${pick(['rank', 'dense_rank'])}() over (${byKey})`, type: 'number' },
      { sql: `${pick(['percent_rank', 'cume_dist'])}() over (${byKey})`, type: 'opaque' },
      { sql: `${pick(['row_number()', 'ntile(3)'])} over (${byAll})`, type: 'number' },
      {
        sql: `${pick(['lag', 'lead'])}(${value.name}${pick(['', ', 2', `, 1, ${value.name}`])}${nulls}) over (${byAll})`,
        type: value.type,
      },
      { sql: `${pick(['first_value', 'last_value'])}(${value.name}${nulls}) over (${rows})`, type: value.type },
      { sql: `${pick(['first_value', 'last_value'])}(${value.name} order by ${value.name}) over (${range})`, type: value.type },
      { sql: `nth_value(${value.name}, 2${nulls}) over (${rows})`, type: value.type },
    ]);
  return pick([aggregate, aggregate, other])();
}

function randomFrame(random: Random, unit: string, offsets: readonly string[]): string {
  const pick = pickWith(random);
  const offset = (direction: string): string => (offsets.length > 0 ? `${pick(offsets)} ${direction}` : 'current row');
  const bounds = ['unbounded preceding', offset('preceding'), 'current row', offset('following'), 'unbounded following'];
  const start = random.int(4);
  const end = Math.max(1, start + random.int(bounds.length - start));
  const exclusion = pick(['', '', '', ' exclude current row', ' exclude group', ' exclude ties']);
  return `${unit} between ${bounds[start]} and ${bounds[end]}${exclusion}`;
}
