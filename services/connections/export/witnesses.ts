/**
 * A table can be emptied or restored while its markers stay. Any older copy lacks what the last merges have changed, so a sample of those rows, the
 * *witnesses*, shows that without a scan. An application may edit some of them too, so a quarter of a sample may differ.
 *
 * A merge that refills a table also changes rows that an older copy has. So its samples allow no difference, and it revives those of earlier merges.
 * If it changes more rows than a sample holds, a checksum of the whole table stands in until the next merge that changes a row.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Assignment, ExportTable, TargetColumn } from '../export-table.ts';
import { differsSql, keyOf, matchedSql, storedHashSql, storedSql, targetsOf } from './compare-sql.ts';

const SAMPLE_ROWS = 32;
/** The last merge alone may have set its rows back to the values of an older copy. */
const SAMPLES_MAX = 6;
const EDITED_SHARE_MAX = 1 / 4;
/** A sample must fit a `text` of MySQL, together with its columns. */
const KEY_BYTES_MAX = 24 << 10;

interface Witness {
  key: string[];
  keyHash: string;
  rowHash: string;
}

export interface Sample {
  /** Counts up. */
  position: number;
  /** No row may differ. */
  isStrict: boolean;
  /** The table has lost its rows, so the sample counts only when a merge has written them again. */
  isLost?: boolean;
  /** Covers the sample's columns in all rows. */
  checksum?: string | undefined;
  key: string[];
  columns: [name: string, baseType: string][];
  witnesses: Witness[];
}

const signatureOf = (columns: readonly TargetColumn[]): Sample['columns'] => columns.map(({ name, baseType }) => [name, baseType]);
const columnsOf = (sample: Sample, columns: readonly TargetColumn[]): TargetColumn[] =>
  sample.columns.flatMap(([name]) => columns.find((column) => column.name === name) ?? []);
const fits = (sample: Sample, columns: readonly TargetColumn[]): boolean =>
  isDeepStrictEqual(signatureOf(columnsOf(sample, columns)), sample.columns);
const isAmong = (rows: readonly Witness[], { rowHash }: Witness): boolean => rows.some((row) => row.rowHash === rowHash);

export const asLost = (samples: readonly Sample[]): Sample[] => samples.map((sample) => ({ ...sample, isLost: true, checksum: undefined }));

/** @returns what has happened to the table, if it has lost the rows of a sample */
export async function findLoss(
  table: ExportTable,
  columns: readonly TargetColumn[],
  samples: readonly Sample[],
): Promise<string | undefined> {
  for (const sample of samples.filter(({ isLost }) => !isLost)) {
    if (!fits(sample, columns)) return 'has other columns than at the last export';
    const found = await readWitnesses(table, sample, columns);
    const differing = sample.witnesses.filter((witness) => !isAmong(found, witness)).length;
    if (differing > (sample.isStrict ? 0 : EDITED_SHARE_MAX * sample.witnesses.length))
      return 'lacks rows as the last exports wrote them, as if it was emptied or restored';
    if (sample.checksum && sample.checksum !== (await readChecksum(table, sample, columns)))
      return 'has changed since it was written in full, and may have been restored';
  }
  return undefined;
}

/** Call before a merge writes. @returns a function that gives the table's samples afterwards */
export async function beginSamples(
  table: ExportTable,
  columns: readonly TargetColumn[],
  assignments: readonly Assignment[],
  earlier: readonly Sample[],
  { isRefill }: { isRefill: boolean },
): Promise<() => Promise<Sample[]>> {
  const { dialect, stagedSql, sql } = table;
  const [key, matched] = [keyOf(assignments), matchedSql(table, assignments)];
  // The latest rows are those that an older copy most likely lacks.
  const times = assignments.filter(({ to }) => /^(timestamp|datetime)/.test(to.baseType)).reverse();
  const order = [...times, ...key].map(dialect.stagedValueSql).map((value) => `${value} is null, ${value} desc`);
  let position = Math.max(0, ...earlier.map((sample) => sample.position));
  const choose = async (from: string, isStrict = isRefill): Promise<Sample> => {
    const texts = key.map((each, i) => `${dialect.keyTextSql(dialect.stagedValueSql(each), each.to)} as feitian_key_${i}`);
    const rows = await table.query(`select ${texts.join(', ')} from ${from} order by ${order.join(', ')} limit ${SAMPLE_ROWS}`);
    let bytes = 0;
    const witnesses = rows
      .map((row) => Object.values(row))
      .filter(
        (values): values is string[] => !values.includes(null) && (bytes += Buffer.byteLength(JSON.stringify(values))) <= KEY_BYTES_MAX,
      )
      .map((values) => ({ key: values, keyHash: '', rowHash: '' }));
    return { position: ++position, isStrict, key: key.map(({ to }) => to.name), columns: signatureOf(targetsOf(assignments)), witnesses };
  };
  const inserted = await choose(`${stagedSql} where not exists (select 1 from ${sql} t where ${dialect.sameKeySql(key)})`);
  const updated = await choose(`${matched} where ${differsSql(table, assignments)}`);
  const before = await readWitnesses(table, updated, columns);
  // The hashes are those of the stored rows, because a trigger may change or keep values.
  const observe = async (sample: Sample, except: readonly Witness[]): Promise<Sample> => ({
    ...sample,
    witnesses: (await readWitnesses(table, sample, columns)).filter((row) => !isAmong(except, row)).slice(0, sample.witnesses.length),
  });

  return async () => {
    const samples: Sample[] = [];
    for (const sample of earlier.filter((each) => fits(each, columns)).sort((a, b) => a.position - b.position)) {
      const written = await readWitnesses(table, sample, columns, matched);
      const stays = (witness: Witness): boolean => isAmong(written, witness) || !written.some((row) => row.keyHash === witness.keyHash);
      if (sample.isLost && written.length > 0)
        samples.push({ ...sample, isLost: false, witnesses: written.slice(0, sample.witnesses.length) });
      else samples.push({ ...sample, witnesses: sample.witnesses.filter(stays) });
    }
    const changed = [await observe(inserted, []), await observe(updated, before)].filter(({ witnesses }) => witnesses.length > 0);
    const needsChecksum =
      isRefill && (changed.some(({ witnesses }) => witnesses.length === SAMPLE_ROWS) || samples.some(({ checksum }) => checksum));
    if (changed[0]) {
      for (const sample of samples) sample.checksum = undefined;
      if (needsChecksum) changed[0].checksum = await readChecksum(table, changed[0], columns);
    }
    samples.push(...changed);
    const kept = samples.filter(({ witnesses }) => witnesses.length > 0);
    // If no merge has changed a row, unchanged ones stand in.
    if (kept.every(({ isLost }) => isLost)) kept.push(await observe(await choose(matched, true), []));
    return kept.slice(-SAMPLES_MAX);
  };
}

async function readChecksum(table: ExportTable, sample: Sample, columns: readonly TargetColumn[]): Promise<string> {
  const [row] = await table.query(`select sum(${storedHashSql(table, columnsOf(sample, columns))}) as total from ${table.sql} t`);
  return String(row!.total);
}

/** The present rows with the keys of a sample. */
async function readWitnesses(
  table: ExportTable,
  sample: Sample,
  columns: readonly TargetColumn[],
  from = `${table.sql} t`,
): Promise<Witness[]> {
  const { dialect } = table;
  if (sample.witnesses.length === 0) return [];
  const key = sample.key.map((name) => columns.find((column) => column.name === name)!);
  const conditions = sample.witnesses.map((witness) =>
    key.map((column, i) => `${storedSql(table, column)} = ${dialect.keyValueSql(witness.key[i]!, column)}`).join(' and '),
  );
  const texts = key.map((column, i) => `${dialect.keyTextSql(storedSql(table, column), column)} as key_${i}`);
  const rows = await table.query(
    `select ${storedHashSql(table, key)} as key_hash, ${storedHashSql(table, columnsOf(sample, columns))} as row_hash, ${texts.join(', ')}
     from ${from} where ${conditions.join(' or ')}`,
  );
  return rows.map(({ key_hash, row_hash, ...values }) => ({
    key: Object.values(values) as string[],
    keyHash: key_hash!,
    rowHash: row_hash!,
  }));
}
