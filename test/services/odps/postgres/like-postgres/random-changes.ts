import type { Random } from '../../../../../services/base/random.ts';
import type { Step } from './drivers.ts';

/** Changes with other tables, over a search path on which tables come and go. Only `source` has unique ids, so that no update has a choice. */
export function* changeSteps(random: Random, name: string, count: number): Generator<Step> {
  const pick = (...items: string[]): string => items[random.int(items.length)]!;
  const maybe = (text: string): string => pick(text, '');
  const number = (): string => (random.int(8) === 0 ? 'null' : String(random.int(6)));
  const rows = (): string => Array.from({ length: 1 + random.int(4) }, () => `(${number()}, ${pick(number(), 'default')})`).join(', ');
  const condition = (): string => pick(`s.v > ${number()}`, 's.v is null', `case when s.id < ${number()} then true else s.v = 2 end`);
  const matched = (): string => pick('delete', 'do nothing', 'update set v = s.v', 'update set v = default, id = t.id + 1');
  const unmatched = (): string => pick('do nothing', 'insert values (id, v)', 'insert (id) values (s.v)', 'insert default values');
  const clause = (and: string): string => pick(`when matched ${and} then ${matched()}`, `when not matched ${and} then ${unmatched()}`);
  const [a, b] = [`${name}_a`, `${name}_b`];
  const statements: (() => string)[] = [
    () => `insert into t values ${rows()} ${maybe('returning v, id + 1')}`,
    () => `insert into t (id) select id from source ${maybe('where id not in (select coalesce(id, 0) from t)')}`,
    () => `update t set v = s.v + ${number()} from source s where s.id = t.id and ${condition()}`,
    () => `delete from t using ${pick('source', 't', `${b}.t`)} as s where s.id = t.id and ${condition()}`,
    () => `set search_path = ${pick(`${a}, ${b}`, `${b}, ${a}`, `missing, ${a}`)}`,
    () => pick('create temp table t (id int, v int default 9)', 'discard temp'),
    () => pick('begin', 'commit', 'rollback'),
    () => `alter table t alter v ${pick(`set default ${number()}`, 'drop default', 'type bigint', 'type int using v + 1')}`,
    ...Array(4).fill(
      () =>
        `merge into t using ${pick('source', 'source', `(select * from ${b}.t)`)} s on s.id = t.id ${maybe(clause(`and ${condition()}`))} ${clause(`and ${condition()}`)} ${maybe(clause(''))}`,
    ),
  ];
  const step = (sql: string): Step => ({ client: 0, sql, values: [] });
  for (const schema of [a, b])
    yield* [
      `create schema ${schema}`,
      `set search_path = ${schema}, ${a}`,
      'create table t (id int, v int default 7)',
      `insert into t values ${rows()}`,
    ].map(step);
  yield* [
    `create table ${a}.source (id int, v int)`,
    `insert into source values ${[0, 1, 2, 4, null].map((id) => `(${id}, ${number()})`)}`,
  ].map(step);
  for (let i = 0; i < count; i++) yield* [statements[random.int(statements.length)]!(), 'select * from t order by id, v'].map(step);
  yield* ['rollback', 'discard temp', 'reset search_path', `drop schema ${a} cascade`, `drop schema ${b} cascade`].map(step);
}
