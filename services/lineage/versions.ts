/**
 * Hashes and compresses *file lists*: the names and versions of the files of an input or output. The list of a SQL table has one entry for its
 * columns and one for each partition. The hash of a list is the version of the whole input or output.
 */

import { jsonHash } from '../base/json-hash.ts';
import type { PartitionedRows } from '../fuxi/tables-contract.ts';
import { BATCH_COLUMN, type VersionedFile } from '../fuxi/tables-contract.ts';
import type { Output } from './contract.ts';
import { outputName } from './core/locations.ts';
import { packJson, unpackJson } from './packed-json.ts';
import type { FileVersion } from './storage-contract.ts';

/** 128 bits. */
const hashOf = (value: unknown): string => jsonHash(value).slice(0, 22);

export const recordId = (output: Output): string => hashOf(outputName(output));

export const hashFileList = (files: readonly FileVersion[]): string => hashOf([...files].sort(([a], [b]) => (a < b ? -1 : 1)));

export const packFileList = (files: readonly FileVersion[]): string => packJson(files);
export const unpackFileList = (packed: string): FileVersion[] => unpackJson(packed);

/** A table's files, by the name of their partition. */
export function partitionsOf(location: string, { files, partitionedBy }: PartitionedRows): Map<string, VersionedFile[]> {
  const partitions = new Map<string, VersionedFile[]>();
  for (const file of files) {
    const name = outputName({
      location,
      partition: Object.fromEntries(partitionedBy.map((column, i) => [column, file.partition[i] ?? null])),
    });
    partitions.get(name)?.push(file) ?? partitions.set(name, [file]);
  }
  return partitions;
}

/** A table's appended files, by their batch. */
export function batchesOf({ files }: PartitionedRows): Map<string, VersionedFile[]> {
  const batches = new Map<string, VersionedFile[]>();
  for (const file of files) if (file.batch !== undefined) batches.get(file.batch)?.push(file) ?? batches.set(file.batch, [file]);
  return batches;
}

/** The table or partition that a batch is in. Any other output stays as it is. */
export function withoutBatch(output: Output): Output {
  const { [BATCH_COLUMN]: batch, ...partition } = output.partition ?? {};
  return batch === undefined ? output : { location: output.location, ...(Object.keys(partition).length > 0 && { partition }) };
}

/** The version of all files of a partition or batch. A compaction does not change it. */
export function partitionVersion(files: readonly VersionedFile[], scope: 'partition' | 'batch' = 'partition'): string {
  const hash = hashOf(files.map(({ path }) => path).sort());
  return files.map(({ sameAs }) => sameAs?.[scope]).find((same) => same?.[0] === hash)?.[1] ?? hash;
}

export const columnsEntry = (location: string): string => `the columns of ${location}`;

/** The files of a SQL table never change, so their paths identify its rows. The entry for the columns comes first. */
export function tableVersionList(location: string, table: PartitionedRows): FileVersion[] {
  const partitions = [...partitionsOf(location, table)].map(([name, files]): FileVersion => [name, partitionVersion(files)]);
  return [[columnsEntry(location), hashOf(table.columns)], ...partitions];
}

/** Returns a function for the version of the table or of one of its partitions or batches. */
export function tableVersions(location: string, table: PartitionedRows): (output: Output) => string {
  const list = tableVersionList(location, table);
  const byName = new Map(list);
  const batches = batchesOf(table);
  return (output) => {
    const batch = output.partition?.[BATCH_COLUMN];
    if (batch !== undefined) return partitionVersion(batches.get(batch) ?? [], 'batch');
    return output.partition ? hashOf([list[0], byName.get(outputName(output)) ?? null]) : hashFileList(list);
  };
}

/** The file list of a view or function. */
export const definitionVersionList = (location: string, text: string): FileVersion[] => [[`the definition of ${location}`, hashOf(text)]];

/** @param query undefined if there is no such view */
export const viewVersion = (location: string, query: string | undefined): string | undefined =>
  query === undefined ? undefined : hashFileList(definitionVersionList(location, query));
