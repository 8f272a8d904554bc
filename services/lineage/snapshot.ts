/** The records and the data, as one transaction sees them. Each pattern and table is read once, however many records name it. */

import { eq, sql } from 'drizzle-orm';
import type { Database, Queryable } from '../base/database.ts';
import { hasCode } from '../base/errors.ts';
import { memoize } from '../base/memoize.ts';
import { partName } from '../fuxi/contract.ts';
import type { PatternSource, TableSelection } from '../fuxi/inputs-contract.ts';
import type { PartitionedRows } from '../fuxi/tables-contract.ts';
import type { Output } from './contract.ts';
import { LineageError } from './contract.ts';
import { areOverlapping, isBucketPath, isPath, rootOf } from './core/locations.ts';
import type { PartNames } from './publish-contract.ts';
import { overlaps, readRecords, type StoredRecord } from './read-records.ts';
import type { FileVersion, InputSource, Storage } from './storage-contract.ts';
import { isTableSelection } from './storage-contract.ts';
import { fileLists, records } from './tables.ts';
import { definitionVersionList, hashFileList, tableVersionList, tableVersions, unpackFileList, viewVersion } from './versions.ts';

export interface NamedOutput {
  output: Output;
  /** Unknown for an output that has no record. */
  names?: PartNames | null | undefined;
}

const USUAL_EXTENSIONS = ['', '.csv', '.json', '.jsonl', '.parquet'];

export function withSnapshot<T>(db: Database, storage: Storage, work: (snapshot: Snapshot) => Promise<T>): Promise<T> {
  return db.transaction(async (tx) => {
    await tx.execute(sql`set transaction isolation level repeatable read, read only`);
    return work(new Snapshot(tx, storage));
  });
}

export class Snapshot {
  readonly db: Queryable;
  readonly storage: Storage;
  #listBucket: ((source: PatternSource) => Promise<FileVersion[]>) | undefined;

  constructor(db: Queryable, storage: Storage) {
    this.db = db;
    this.storage = storage;
  }

  readonly table = memoize(async (name: string) => {
    const rows = await this.storage.readTableMetadata(this.db, name);
    return rows && { rows, select: this.#partitionFileSelector(rows), versionOf: tableVersions(name, rows) };
  });

  readonly firstDays = memoize((table: string) => this.storage.readFirstDays(this.db, table));

  /** Undefined if the output does not exist. */
  async outputVersion(output: Output): Promise<string | undefined> {
    const { location } = output;
    if (!isPath(location)) return (await this.table(location))?.versionOf(output) ?? viewVersion(location, await this.viewQuery(location));
    const files = await this.storage.listFiles(this.db, location);
    return files && hashFileList(files);
  }

  /** Undefined unless the location is a view. */
  readonly viewQuery = memoize(async (location: string) =>
    isPath(location) || (await this.table(location)) ? undefined : this.storage.readDefinitionText(this.db, location),
  );

  /** What a task would read now. Errors: NotListed. */
  readonly currentInput = memoize(async (source: InputSource): Promise<{ files: FileVersion[]; version: string }> => {
    const files = isTableSelection(source) ? await this.#partitions(source) : await this.#files(source);
    return { files, version: hashFileList(files) };
  });

  async fileList(version: string): Promise<FileVersion[]> {
    const [list] = await this.db.select().from(fileLists).where(eq(fileLists.version, version));
    return unpackFileList(list!.packed);
  }

  /** The records of the outputs that an input reads. */
  readonly recordsReadBy = memoize(
    async (source: InputSource): Promise<StoredRecord[]> => (await this.#recordSelectorAt(rootOf(source)))(source),
  );

  /** The present records of the outputs of the same job that a record is made from. */
  async recordsBefore({ madeFrom }: StoredRecord): Promise<StoredRecord[]> {
    return (await Promise.all(Object.keys(madeFrom ?? {}).map(this.#recordsWithId))).flat();
  }

  readonly #recordsWithId = memoize((id: string) => readRecords(this.db, eq(records.id, id)));

  readonly #recordSelectorAt = memoize(async (root: string) =>
    this.outputSelector(root, await readRecords(this.db, overlaps(records.location, root))),
  );

  /**
   * Returns a function that picks the outputs that an input at `root` reads. It goes by names and not by the files that were read, so an output
   * without rows has its readers too.
   */
  async outputSelector<Each extends NamedOutput>(root: string, outputs: readonly Each[]): Promise<(source: InputSource) => Each[]> {
    const rows = isPath(root) ? undefined : (await this.table(root))?.rows;
    const files = outputs.flatMap(({ output: { partition = {} } }, i) => {
      const given = new Map(Object.entries(partition).map(([column, value]) => [column.toLowerCase(), value]));
      const values = rows?.partitionedBy.flatMap((column) => given.get(column.toLowerCase()) ?? []) ?? [];
      return values.length > 0 && values.length === rows!.partitionedBy.length ? [{ path: String(i), size: 0, partition: values }] : [];
    });
    const select = rows && this.#partitionFileSelector({ ...rows, files });
    const partitions = new Set(files.map(({ path }) => Number(path)));
    const wholeTables = outputs.filter((_, i) => !partitions.has(i));
    return (source) => {
      if (isTableSelection(source)) return [...wholeTables, ...(select?.(source) ?? []).map(({ path }) => outputs[Number(path)]!)];
      const matches = this.storage.pathMatcher(source);
      // A digit in the pattern's file name may select specific parts, such as `part-00003`. Otherwise testing the first part is enough.
      const allParts = /\d[^/]*$/.test(source.pattern);
      return outputs.filter((output) =>
        output.names?.isTree ? areOverlapping(rootOf(source), output.output.location) : partPaths(output, { allParts }).some(matches),
      );
    };
  }

  #files(source: PatternSource): Promise<FileVersion[]> {
    if (!isBucketPath(source.pattern)) return this.storage.findFiles(this.db, source);
    this.#listBucket ??= this.storage.createBucketLister?.();
    if (!this.#listBucket) throw new LineageError('NotListed', `${source.pattern} is outside the cluster`);
    return this.#listBucket(source);
  }

  async #partitions(source: TableSelection): Promise<FileVersion[]> {
    const table = await this.table(source.sqlTable);
    if (table) return tableVersionList(source.sqlTable, { ...table.rows, files: table.select(source) });
    const text = await this.storage.readDefinitionText(this.db, source.sqlTable);
    return text === undefined ? [] : definitionVersionList(source.sqlTable, text);
  }

  /** A table may have been created again with other partition columns. An earlier selection then has no files. */
  #partitionFileSelector(rows: PartitionedRows): ReturnType<Storage['partitionFileSelector']> {
    const select = this.storage.partitionFileSelector(rows);
    return (selection) => {
      try {
        return select(selection);
      } catch (error) {
        if (hasCode(error, 'InvalidJob')) return [];
        throw error;
      }
    };
  }
}

function partPaths({ output: { location }, names }: NamedOutput, { allParts }: { allParts: boolean }): string[] {
  if (!names) return USUAL_EXTENSIONS.map((extension) => `${location}/${partName(0)}${extension}`);
  return Array.from({ length: allParts ? Math.max(1, names.parts) : 1 }, (_, i) => `${location}/${partName(i)}${names.ending}`);
}
