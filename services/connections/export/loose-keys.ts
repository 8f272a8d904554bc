/** A source may take two spellings for the same key, while the target tells them apart. A merge would then add the new one beside the old one. */
import { findColumn } from '../core/database-names.ts';
import { type Assignment, type ExportTable, refuse } from '../export-table.ts';
import type { LooseColumn } from '../keys-contract.ts';
import { keyOf, storedSql } from './compare-sql.ts';

/** Scans the table's keys if there are new ones, because no index has their other spellings. */
export async function checkSpellings(
  table: ExportTable,
  assignments: readonly Assignment[],
  loose: readonly LooseColumn[] = [],
): Promise<void> {
  const { dialect, query, sql, stagedSql } = table;
  const key = keyOf(assignments);
  const loosenessOf = ({ from, to }: Assignment): LooseColumn | undefined =>
    /char|text/.test(to.baseType) ? findColumn(loose, from.name) : undefined;
  if (!key.some(loosenessOf)) return;
  const hashSql = (sqlOf: (each: Assignment) => string): string =>
    dialect.hashSql(
      key.map((each) => {
        const trimmed = loosenessOf(each)?.ignoresPadding ? `rtrim(${sqlOf(each)})` : sqlOf(each);
        return [loosenessOf(each)?.ignoresCase ? `lower(${trimmed})` : trimmed, each.to];
      }),
    );
  const added = await table.storeHashes(
    `select distinct ${hashSql(dialect.stagedValueSql)} from ${stagedSql} where not exists (select 1 from ${sql} t where ${dialect.sameKeySql(key)})`,
  );
  if ((await query(`select 1 from ${added} limit 1`)).length === 0) return;
  const stored = ({ to }: Assignment): string => storedSql(table, to);
  const [old] = await query(
    `select concat_ws(', ', ${key.map(stored).join(', ')}) as spelling from ${sql} t where ${hashSql(stored)} in (select hash from ${added}) limit 1`,
  );
  if (old)
    refuse(
      `${table.name} has the key ${JSON.stringify(old.spelling)}, which the source now gives with another letter case or padding. A merge would keep both; update such keys in the table, and submit the job again`,
    );
}
