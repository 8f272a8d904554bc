/** The manifest of a backup set (one backup of a cluster) describes its parts. It is written last, so a set without one is incomplete. */

import { z } from 'zod';
import { quantity } from '../../base/units.ts';

/** Increased when older versions of Feitian could misread a set. */
export const FORMAT = 1;

const count = z.int().nonnegative();

export const storedFileSchema = z.object({
  /** Name in the store. */
  name: z.string().min(1),
  bytes: count,
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
});
export type StoredFile = z.output<typeof storedFileSchema>;

const tableDumpSchema = z.object({
  schema: z.string(),
  name: z.string(),
  /** Columns in the order of the dump file. Generated columns are left out, because Postgres computes them. */
  columns: z.array(z.object({ name: z.string(), type: z.string() })),
  rows: count,
  /** A checksum of all rows, independent of their order, so that two tables can be compared without sorting. */
  fingerprint: z.string(),
  /** The output of `copy … to stdout` in text format, compressed with gzip. */
  file: storedFileSchema,
});
export type TableDump = z.output<typeof tableDumpSchema>;

const sequenceDumpSchema = z.object({ schema: z.string(), name: z.string(), value: z.string(), called: z.boolean() });

export const databaseDumpSchema = z.object({
  takenAt: z.iso.datetime(),
  serverVersion: z.string(),
  /** The newest migration that was applied to the tables, by drizzle's `created_at`. */
  migratedTo: count,
  tables: z.array(tableDumpSchema),
  sequences: z.array(sequenceDumpSchema),
});
export type DatabaseDump = z.output<typeof databaseDumpSchema>;

const tablesDumpSchema = databaseDumpSchema.pick({ tables: true, sequences: true });
export type TablesDump = z.output<typeof tablesDumpSchema>;

/** Temporal's databases in a cluster of hosts. `version` is that of the server that their schema is for. */
const temporalDumpSchema = z.object({
  version: z.string().regex(/^\d+\.\d+\.\d+$/),
  databases: z.object({ temporal: tablesDumpSchema, visibility: tablesDumpSchema }),
  stoppedMs: count,
});
export type TemporalDump = z.output<typeof temporalDumpSchema>;

export const tablesOf = ({ databases }: TemporalDump): TableDump[] => Object.values(databases).flatMap(({ tables }) => tables);

/** A part that this cluster does not have, or that is backed up separately. `leftOut` is the reason. */
const leftOutSchema = z.object({ leftOut: z.string() });
export type LeftOut = z.output<typeof leftOutSchema>;

export const partSchemas = {
  /** The SQLite files of Temporal's development server, compressed with gzip, or the tables of the real server. */
  temporal: z.union([z.object({ files: z.array(storedFileSchema), stoppedMs: count }), temporalDumpSchema, leftOutSchema]),
  /** A snapshot in the format of `feitian nuwa snapshot`. */
  nuwa: z.object({ file: storedFileSchema, index: count, term: count }),
  /** `chunks`: the chunks that the tables reference, one line of JSON each, compressed with gzip. */
  postgres: databaseDumpSchema.extend({ chunks: z.object({ file: storedFileSchema, count }) }),
  /** A tar archive, compressed with gzip: keys, certificates, and the lists of nodes and Nuwa servers. */
  configuration: z.union([z.object({ file: storedFileSchema, paths: z.array(z.string()) }), leftOutSchema]),
} as const;
export type Parts = { [Name in keyof typeof partSchemas]: z.output<(typeof partSchemas)[Name]> };

/** The record of one step of copying chunks. */
export const chunkStepRecordSchema = z.object({ index: storedFileSchema, chunks: count, bytes: count, missing: count });
export type ChunkStepRecord = z.output<typeof chunkStepRecordSchema>;

/** `indexes`: files that map each chunk to an object below `chunks/`, one line of JSON each, compressed with gzip. */
export const filesSchema = z.union([
  z.object({ indexes: z.array(storedFileSchema), chunks: count, bytes: count, missing: count }),
  leftOutSchema,
]);
export type FilesPart = z.output<typeof filesSchema>;

export const manifestSchema = z.object({
  format: z.literal(FORMAT, 'is of a newer version of Feitian'),
  set: z.string(),
  cluster: z.string(),
  begunAt: z.iso.datetime(),
  endedAt: z.iso.datetime(),
  parts: z.object({ ...partSchemas, files: filesSchema }),
});
export type Manifest = z.output<typeof manifestSchema>;

export const isLeftOut = (part: object): part is LeftOut => 'leftOut' in part;

/** All files of a set except the manifest itself and the chunks, which are shared by several sets. */
export function filesOf({ parts: { temporal, nuwa, postgres, configuration, files } }: Manifest): StoredFile[] {
  return [...[temporal, nuwa, postgres, configuration].flatMap(filesOfPart), ...(isLeftOut(files) ? [] : files.indexes)];
}

function filesOfPart(part: Parts[keyof Parts]): StoredFile[] {
  if ('leftOut' in part) return [];
  if ('tables' in part) return [...part.tables.map(({ file }) => file), part.chunks.file];
  if ('databases' in part) return tablesOf(part).map(({ file }) => file);
  return 'files' in part ? part.files : [part.file];
}

export const bytesOf = (part: Parts[keyof Parts]): number => filesOfPart(part).reduce((sum, { bytes }) => sum + bytes, 0);

/** Describes a part in one line for users. */
export function summaryOf(part: Parts[keyof Parts]): string {
  if ('leftOut' in part) return `left out: ${part.leftOut}`;
  if ('tables' in part)
    return `${quantity(part.tables.length, 'table')}, ${quantity(
      part.tables.reduce((sum, { rows }) => sum + rows, 0),
      'row',
    )}`;
  if ('stoppedMs' in part) return `its database, which was paused for ${part.stoppedMs} ms`;
  if ('index' in part) return `everything up to log entry ${part.index}`;
  return part.paths.join(', ');
}
