import { sql } from 'drizzle-orm';
import type { Content, Extent, ObjectDetails, ObjectVersion } from '../store-contract.ts';

/** A row of `oss.versions`: one version of an object. `isNull`: written without versioning, so its version id is `null`. */
export interface VersionRow {
  key: Buffer;
  sequence: number;
  isLatest: boolean;
  isNull: boolean;
  isDeleteMarker: boolean;
  size: number;
  etag: string;
  extents: readonly Extent[];
  details: ObjectDetails;
  modifiedAtMs: number;
}

/** Select list for `oss.versions` under the alias `v`. */
export const VERSION_COLUMNS = sql.raw(`
  v.key, v.sequence, v.is_latest as "isLatest", v.is_null as "isNull", v.is_delete_marker as "isDeleteMarker", v.size, v.etag, v.extents, v.details,
  floor(extract(epoch from v.modified_at) * 1000)::float8 as "modifiedAtMs"`);

const NULL_VERSION = 'null';
const ID = /^[0-9a-z]{14}$/;

export const versionIdOf = ({ isNull, sequence }: Pick<VersionRow, 'isNull' | 'sequence'>): string =>
  isNull ? NULL_VERSION : sequence.toString(36).padStart(14, '0');

/** @returns undefined if no version can have this id */
export function parseVersionId(id: string): { isNull: true } | { isNull: false; sequence: number } | undefined {
  if (id === NULL_VERSION) return { isNull: true };
  const sequence = ID.test(id) ? Number.parseInt(id, 36) : Number.NaN;
  return Number.isSafeInteger(sequence) ? { isNull: false, sequence } : undefined;
}

export function toVersion(row: VersionRow): ObjectVersion {
  const { key, isLatest, isDeleteMarker, etag, modifiedAtMs, details } = row;
  return {
    key: key.toString('utf8'),
    versionId: versionIdOf(row),
    isLatest,
    isDeleteMarker,
    etag,
    modifiedAtMs,
    content: contentOf(row),
    details,
  };
}

export const contentOf = ({ size, extents }: Pick<VersionRow, 'size' | 'extents'>): Content => ({ size, extents });

/** Hex form of a key, for JSON that Postgres converts to `bytea`. */
export const asBytea = (key: string): string => `\\x${Buffer.from(key, 'utf8').toString('hex')}`;
