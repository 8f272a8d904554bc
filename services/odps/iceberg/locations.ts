/** The virtual S3 bucket in which Iceberg clients find ODPS's tables, one folder each. No S3 client can create it, since its name has a `_`. */
import { TABLES_DIRECTORY } from '../store/store-files.ts';

export const TABLES_BUCKET = 'iceberg_tables';

export interface TableVersion {
  id: string;
  version: number;
}

/** Suffixes of a version's table metadata, manifest list and manifests. Readers require them. */
const SUFFIXES = { table: '.metadata.json', manifests: '-manifests.avro', files: '-files.avro', deletes: '-deletes.avro' } as const;
export type MetadataKind = keyof typeof SUFFIXES;

const ID = '[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}';
/** The data subdirectory is optional, because the first Feitian version with tables had none. */
const KEY = new RegExp(
  String.raw`^(${ID})/(?:metadata/v?(\d{1,15})(\.metadata\.json|-(?:manifests|files|deletes)\.avro)|data((?:/[\w-]+)?/[\w-]+\.parquet)|deletes(/[\w-]+/[\w.-]+\.dv)\.parquet)$`,
);

export const tableLocation = (id: string): string => `s3://${TABLES_BUCKET}/${id}`;
/** The specification names table metadata `v1.metadata.json`. The name without `v` is served too, because clients may have stored it. */
export const metadataLocation = ({ id, version }: TableVersion, what: MetadataKind): string =>
  `${tableLocation(id)}/metadata/${what === 'table' ? 'v' : ''}${version}${SUFFIXES[what]}`;
export const fileLocation = (id: string, path: string): string => `${tableLocation(id)}/data${path.slice(TABLES_DIRECTORY.length)}`;

/** A deletion vector is served as a position delete file. */
export const deletesLocation = (id: string, path: string): string =>
  `${tableLocation(id)}/deletes${path.slice(TABLES_DIRECTORY.length)}.parquet`;

export type Located = (TableVersion & { what: MetadataKind }) | { id: string; path: string };

/** Parses a key of the bucket. @returns undefined if no object can have this key */
export function parseObjectKey(key: string): Located | undefined {
  const [, id, version, ending, data, file = data] = KEY.exec(key) ?? [];
  if (id === undefined) return undefined;
  if (file !== undefined) return { id, path: TABLES_DIRECTORY + file };
  const what = (Object.keys(SUFFIXES) as MetadataKind[]).find((each) => SUFFIXES[each] === ending)!;
  return { id, version: Number(version), what };
}
