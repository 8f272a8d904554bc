/**
 * The table formats Delta Lake, Apache Hudi and Apache Iceberg. Such a table's directory also has the files of replaced, deleted and uncommitted rows,
 * and only its metadata says which rows are live. We recognize the formats by the names of that metadata, and don't read it.
 */

export interface LakeFormat {
  name: string;
  /** The directory of the metadata, directly below the table's root. */
  directory: string;
  /** Matches the names in that directory that prove the format. */
  marker: RegExp;
  requirements: string;
  /** Python that gives the live rows of the local directory `lake`. */
  reader: string;
}

const UUID = '[0-9a-f-]{36}';

/** Iceberg is last, because the other formats can also write its metadata, which then lags behind their own. */
export const LAKE_FORMATS: readonly LakeFormat[] = [
  {
    name: 'Delta',
    directory: '_delta_log',
    marker: /./,
    // `scan` came with this version. Unlike `to_pyarrow_table`, it applies deletion vectors, and streams.
    requirements: 'deltalake>=1.6.6',
    reader: `import pyarrow
from deltalake import DeltaTable
def read(lake):
    return pyarrow.RecordBatchReader.from_stream(DeltaTable(lake).scan())`,
  },
  {
    name: 'Hudi',
    directory: '.hoodie',
    marker: /./,
    requirements: 'hudi',
    reader: `from hudi import HudiTable
def read(lake):
    yield from HudiTable(str(lake.resolve())).read()`,
  },
  {
    name: 'Iceberg',
    directory: 'metadata',
    // Versions may be compressed. Manifests and Hadoop's checksums count too, because they can fill the first page of a listing.
    marker: new RegExp(`^\\.?((v\\d+|\\d+-${UUID})(\\.gz)?\\.metadata\\.json|${UUID}-m\\d+\\.avro|snap-\\d+-\\d+-${UUID}\\.avro)`),
    requirements: 'pyiceberg',
    reader: `import re
from pyiceberg.table import StaticTable
def read(lake):
    # If the table has a catalog, ask that instead: the newest version may be a failed commit.
    versions = [(int(m[1]), f) for f in lake.glob('metadata/*.metadata.json*') if (m := re.match(r'v?(\\d+)(-.{36})?\\.', f.name))]
    table = StaticTable.from_metadata(str(max(versions)[1]))
    open_file = table.io.new_input
    table.io.new_input = lambda path: open_file(path.replace(table.location(), str(lake), 1))
    return table.scan().to_arrow()`,
  },
];

/** Splits a path after its last slash. */
export function splitAtName(path: string): [directory: string, name: string] {
  const at = path.lastIndexOf('/') + 1;
  return [path.slice(0, at), path.slice(at)];
}

/** Whether the path is that of a marker in a format's directory. */
export function isLakeMetadata(path: string): boolean {
  const [parent, name] = splitAtName(path);
  return LAKE_FORMATS.some(({ directory, marker }) => parent.endsWith(`/${directory}/`) && marker.test(name));
}

/** The formats store no rows as text. Some engines write data files without an ending. */
export const mayBeLakeData = (name: string): boolean => /^[^.]*$|\.(parquet|parq|pq|orc|avro)$/i.test(name);
