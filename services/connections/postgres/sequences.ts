/** An insert with explicit ids leaves the sequence of an identity or serial column behind, and the application's next insert would repeat an id. */
import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { Assignment } from '../export-table.ts';
import { conversionOf } from './check-rows.ts';
import type { PostgresLink } from './link.ts';

/** Moves each sequence past the staged values, and never back. @returns warnings about those that the role may not move */
export async function advanceSequences(
  { query }: PostgresLink,
  table: string,
  staged: string,
  assignments: readonly Assignment[],
): Promise<string[]> {
  const sequences = await query(
    `select attname, seqrelid::regclass as name, seqincrement > 0 as ascends, seqmin, seqmax,
       has_sequence_privilege(seqrelid, 'select') as may_read, has_sequence_privilege(seqrelid, 'update') as may_set
     from pg_attribute left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
     join pg_sequence on seqrelid = pg_get_serial_sequence(${quoted(table)}, attname)::regclass or seqrelid in (
       select refobjid from pg_depend where classid = 'pg_attrdef'::regclass and objid = pg_attrdef.oid and refclassid = 'pg_class'::regclass)
     where attrelid = ${quoted(table)}::regclass and attnum > 0 and not attisdropped`,
  );
  const warnings: string[] = [];
  for (const { attname, name, ascends, seqmin, seqmax, may_read, may_set } of sequences) {
    const assignment = assignments.find(({ to }) => to.name === attname && /^(smallint|integer|bigint|numeric)$/.test(to.baseType));
    if (!assignment) continue;
    const [value, furthest, beyond] = [conversionOf(assignment).sql, ...(ascends === 't' ? ['max', '>'] : ['min', '<'])];
    const [last] = await query(`select ${furthest}(${value})::bigint as id from ${staged} where ${value} between ${seqmin} and ${seqmax}`);
    if (last!.id === null) continue;
    const ifBehind = `from ${name} where ${last!.id} ${beyond} last_value or ${last!.id} = last_value and not is_called`;
    if (may_read === 't' && may_set === 't') await query(`select setval(${quoted(name!)}, ${last!.id}) ${ifBehind}`);
    else if (may_read !== 't' || (await query(`select 1 ${ifBehind}`)).length > 0)
      warnings.push(
        `The sequence ${name} may repeat the exported values of ${quotedName(attname!)}, so other inserts can fail. Grant the role SELECT and UPDATE on it, and run the job with --fresh.`,
      );
  }
  return warnings;
}
