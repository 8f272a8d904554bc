/** Checks the CSV files that were sent with a job for totals, units and second headers. DuckDB reads these files itself, and leaves no row out. */
import { stat } from 'node:fs/promises';
import { normalize, resolve } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { byteOrderMarkOf } from '../../base/decode-text.ts';
import { DUCKDB_ENCODINGS } from '../../base/duckdb-encodings.ts';
import type { Notes } from '../../base/notes.ts';
import { quoted } from '../../base/sql-quote.ts';
import { DatasetError } from '../../datasets/contract.ts';
import { type Finding, notesOfFindings } from '../../datasets/core/findings.ts';
import { withSqlHints } from '../../datasets/core/reading-hints.ts';
import { describeTotal, rowFindings } from '../../datasets/core/row-findings.ts';
import type { TotalRow } from '../../datasets/core/total-rows.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import { FileInput } from '../../datasets/files/input-files.ts';
import { asTableFiles } from '../../datasets/files/table-files.ts';
import { inspectCsv } from '../../datasets/schema/inspect-csv.ts';
import { samplesOf, type TableFile } from '../../datasets/schema/samples.ts';
import { FuxiError } from '../contract.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { refuseGuessedDates } from './guessed-dates.ts';
import { nameSentCsv, type SentCsv } from './name-sent-csv.ts';
import { runQuery } from './run-query.ts';
import { openUnobserved, sentStorage } from './sent-storage.ts';

/**
 * Skips the files that the detection refuses, since DuckDB may read them.
 * Errors: InputCorrupt, for text that DuckDB can't decode, a labelled total, or dates that it would guess; InvalidJob.
 */
export async function sentCsvWarnings(
  connection: DuckDBConnection,
  sql: string,
  analysis: QueryAnalysis,
  services: RunnerServices,
): Promise<Notes> {
  const findings: Finding[] = [];
  for (const named of await nameSentCsv(connection, sql).catch(() => [])) {
    const files = await findFiles(connection, named, services).catch(() => []);
    const samples = samplesOf(files);
    for (const [i, file] of files.entries()) {
      const encoding = duckDbEncodingOf(named, file.path);
      const inspection = await inspectCsv(file, i, samples[i]!, analysis.columns, { encoding }).catch((error) => {
        const isNotText = error instanceof DatasetError && error.details.isNotText;
        if (isNotText && !named.mayAcceptAnyText) throw new FuxiError('InputCorrupt', withSqlHints(error.reason), { cause: error });
      });
      if (!named.mayAcceptAnyText) await refuseIgnoredMark(file.path, encoding, services);
      if (!inspection) continue;
      if (inspection.total?.label !== undefined) throw refuseTotal(file.path, inspection.total);
      if (named.isGuessed) await refuseGuessedDates(connection, inspection, analysis);
      const found = rowFindings(inspection, true);
      // The skipped rows may be the units, or all rows above the second header.
      findings.push(...found.filter(({ cause }) => !named.skipsRows || cause === 'total'));
    }
  }
  return notesOfFindings(findings.map(withoutOptions));
}

/** A call with another encoding is left to DuckDB only if its path is a list or is computed (name-sent-tables.ts). */
function duckDbEncodingOf({ encoding }: SentCsv, path: string): string | undefined {
  if (encoding === undefined) return undefined;
  const known = DUCKDB_ENCODINGS.get(encoding);
  if (known) return known;
  const call = `read_csv(${quoted(path)}, encoding = ${quoted(encoding)})`;
  throw new FuxiError('InvalidJob', `the encoding ${encoding} needs one path or pattern in quotes, as in ${call}`);
}

/** DuckDB takes no encoding from a byte-order mark. */
async function refuseIgnoredMark(path: string, encoding: string | undefined, { workDirectory }: RunnerServices): Promise<void> {
  const file = await openUnobserved(resolve(workDirectory, path));
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0).finally(() => file.close());
  const mark = byteOrderMarkOf(buffer);
  if (!mark || mark.encoding === encoding) return;
  const call = `read_csv(${quoted(path)}, encoding = ${quoted(mark.encoding)})`;
  throw new FuxiError(
    'InputCorrupt',
    `${path} is ${mark.encoding.toUpperCase()} text, which a file of the project must declare; write ${call}`,
  );
}

function refuseTotal(path: string, total: TotalRow): FuxiError {
  const call = (keeps: boolean): string => `read_csv(${quoted(path)}, keep_totals = ${keeps})`;
  const toLeaveOut = total.isCertain ? ` To leave it out, write ${call(false)}.` : '';
  return new FuxiError('InputCorrupt', `${describeTotal(path, total)}.${toLeaveOut} To read all rows as data, write ${call(true)}`);
}

/** DuckDB expands the patterns, and refuses a path outside the project. */
async function findFiles(connection: DuckDBConnection, { pathsSql }: SentCsv, services: RunnerServices): Promise<TableFile[]> {
  const matches = await runQuery(connection, `select file from glob(${pathsSql}) order by file`);
  const files = matches.map(([path]) => normalize(String(path)));
  const sizes = await Promise.all(files.map(async (path) => (await stat(resolve(services.workDirectory, path))).size));
  const input = new FileInput(await sentStorage(services, openUnobserved), [], { kind: 'csv' });
  return asTableFiles(input, { files, sizes });
}

/** DuckDB's `read_csv` has no `header_rows`. */
const withoutOptions = (finding: Finding): Finding =>
  finding.cause === 'units' ? { ...finding, advice: 'if it is, give the file a header of one row' } : finding;
