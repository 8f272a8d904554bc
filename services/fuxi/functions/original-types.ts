/**
 * Passes the *original types* of a table from one Python function to the next: what its columns were in Arrow and pandas. Only Python understands
 * their descriptions (python/originals.py). These stay in the files' footers and out of plans, because they have a categorical's values.
 */
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inParallel } from '../../base/in-parallel.ts';
import type { OriginalTypes } from '../../datasets/contract.ts';
import type { ColumnStatistics } from '../../datasets/core/column-statistics.ts';
import { metadataValue, type ParquetFooter, readFooter } from '../../datasets/core/parquet-footer.ts';
import { asTableFiles } from '../../datasets/files/table-files.ts';
import { readFooterBytes } from '../../datasets/parquet/infer-parquet-schema.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import { ORIGINALS_KEY } from '../core/columns/merge-columns.ts';
import type { PlannedInput } from './planned-input.ts';

const FOOTERS_AT_ONCE = 16;
/** The file in an input's directory that python/reader.py reads. */
const LOCAL_FILE = 'originals';

const hashOf = (text: string): string => createHash('sha256').update(text).digest('base64url');

/** Finds the first file with each distinct description. The footers may arrive in any order. */
export class OriginalTypesFinder {
  readonly #firstByHash = new Map<string, { index: number; file: TableFile }>();
  readonly #plain = new Set<string>();

  add(index: number, file: TableFile, footer: ParquetFooter, columns: ReadonlyMap<string, ColumnStatistics>): void {
    const description = metadataValue(footer, ORIGINALS_KEY);
    if (description === undefined) {
      for (const [name, { hasOnlyNulls }] of columns) if (!hasOnlyNulls) this.#plain.add(name);
      return;
    }
    const hash = hashOf(description);
    if (index <= (this.#firstByHash.get(hash)?.index ?? index)) this.#firstByHash.set(hash, { index, file });
  }

  result(): OriginalTypes | undefined {
    if (this.#firstByHash.size === 0) return undefined;
    const firsts = [...this.#firstByHash].sort(([, a], [, b]) => a.index - b.index);
    const plain = [...this.#plain].sort();
    return {
      files: firsts.map(([, { file }]) => ({ path: file.path, size: file.size })),
      plain,
      hash: hashOf(JSON.stringify([firsts.map(([hash]) => hash), plain])),
    };
  }
}

export const readDescription = async (file: TableFile): Promise<string | undefined> =>
  metadataValue(readFooter(await readFooterBytes(file)), ORIGINALS_KEY);

/** A runner keeps a large plan for all attempts of its task, so it reads the footers once. */
const fetched = new WeakMap<OriginalTypes, string[]>();

export async function provideOriginalTypes(input: PlannedInput, directory: string): Promise<void> {
  const originals = input.plan.table?.originals;
  if (!originals) return;
  if (!fetched.has(originals)) fetched.set(originals, await fetchLines(input, originals));
  await writeFile(join(directory, LOCAL_FILE), fetched.get(originals)!);
}

async function fetchLines({ plan, files: openFiles }: PlannedInput, { files, plain }: OriginalTypes): Promise<string[]> {
  const versions = new Map(plan.files.map((path, i) => [path, plan.versions?.[i]]));
  const described = asTableFiles(await openFiles(), {
    files: files.map(({ path }) => path),
    sizes: files.map(({ size }) => size),
    versions: files.map(({ path }) => versions.get(path) ?? ''),
  });
  const lines: string[] = [];
  await inParallel(described.entries(), FOOTERS_AT_ONCE, async ([i, file]) => {
    lines[i] = `${await readDescription(file)}\n`;
  });
  return [...lines, JSON.stringify({ plain })];
}
