/** Generates queries in the shape of reports: CTEs that are read several times, set operations, and rows with a constant key, such as totals. */
import type { Random } from '../../../../services/base/random.ts';
import { pickWith } from '../plan/random-columns.ts';

/** The columns of `randomFiles` that can be a key. Their constants are in the tables, are not, and are those with which the key is proven. */
const KEYS = [
  { column: 'k', type: 'bigint', constants: ['1', '2', '0', '101', 'null'] },
  { column: 's', type: 'varchar', constants: ["'a'", "''", "'Total'", "'101'", 'null'] },
];

/** The query and each of its parts have the columns `id` (the key), `link` (of the same type) and `v`. */
export function randomReport(random: Random, tables: readonly string[]): string {
  const pick = pickWith(random);
  const { column, type, constants } = pick(KEYS);
  const ctes: string[] = [];
  const constant = (): string => `${pick(constants)}::${type}`;

  const table = (): string => `(select ${column} as id, ${column} as link, n::bigint as v from ${pick(tables)})`;
  const shared = (): string => (ctes.length > 0 ? `c${random.int(ctes.length)}` : table());
  const values = (): string => `(from (values (${constant()}, ${constant()}, 5::bigint)) as given(id, link, v))`;
  const leaf = (): string => pick([shared, shared, shared, shared, table, table, values])();

  function source(depth: number): string {
    if (depth === 0) return leaf();
    const part = (): string => source(random.int(depth));
    const set = (): string => pick(['union all', 'union all', 'union all', 'union', 'except', 'except all', 'intersect', 'intersect all']);
    const join = (): string => pick(['join', 'left join', 'full join']);
    const withConstant = (): string =>
      pick([
        () => `select ${constant()} as id, ${constant()} as link, sum(v)::bigint as v from ${part()}`,
        () => `select ${constant()} as id, link, v from ${part()}`,
        () => `select ${constant()} as id, ${constant()} as link, (select max(v) from ${part()}) as v`,
        () => `select ${constant()} as id, ${constant()} as link, 5::bigint as v`,
      ])();
    const withTotal = (rows: string): string => {
      const total = `select ${constant()}, ${constant()}, ${pick(['sum(v)::bigint', 'count(*)'])} from ${rows}`;
      return `from ${rows} ${pick(['union all', 'union'])} ${total}`;
    };
    const forms = [
      () => withTotal(shared()),
      () => withTotal(shared()),
      () => withTotal(part()),
      () => `from ${part()} ${set()} from ${part()}`,
      () => `from ${part()} ${set()} from ${part()}`,
      () => `from ${part()} ${set()} ${withConstant()}`,
      () => `${withConstant()} ${set()} from ${part()}`,
      () => `select id, id as link, sum(v)::bigint as v from ${part()} group by id`,
      () => `select id, link, count(*) over (${pick(['partition by id', 'partition by id', ''])}) as v from ${part()}`,
      () => `from ${part()} where id ${pick(['=', '<>', '<', '>='])} ${constant()}`,
      () => `select id, a.link, coalesce(a.v, 1) + coalesce(b.v, 2) as v from ${part()} as a ${join()} ${part()} as b using (id)`,
      () => `select a.id, a.link, b.v from ${part()} as a ${join()} ${part()} as b on a.link = b.id`,
      () => `select a.id, a.link, b.v from ${part()} as a join ${part()} as b on b.id = if(a.id = ${constant()}, ${constant()}, a.id)`,
      () => `from ${part()} as a where ${pick(['', 'not '])}exists (from ${part()} as b where b.id = a.${pick(['id', 'link'])})`,
      () => `select b.* from ${part()} as a, lateral (select a.id, a.link, a.v union all select ${constant()}, a.link, a.v) as b`,
    ];
    return `(${pick(forms)()})`;
  }

  for (let left = 1 + random.int(2); left > 0; left--) {
    const body = pick([table, () => source(1), () => `(select id, id as link, sum(v)::bigint as v from ${leaf()} group by id)`])();
    ctes.push(`c${ctes.length} as ${pick(['', '', 'materialized ', 'not materialized '])}(from ${body})`);
  }
  return `with ${ctes.join(', ')} from ${source(1 + random.int(2))}`;
}
