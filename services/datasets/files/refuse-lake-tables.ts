/**
 * Refuses to read the files of a Delta, Hudi or Iceberg table as rows. Any directory above a file can be a table's root. Expanding the pattern has
 * listed most of them already, so only the others cost requests.
 */
import { ignoreCodes } from '../../base/errors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { DatasetError } from '../contract.ts';
import { isLakeMetadata, LAKE_FORMATS, type LakeFormat, mayBeLakeData, splitAtName } from '../core/lake-formats.ts';
import { isOutsidePath, parseOutsidePath } from '../core/outside-path.ts';
import { hiddenFileTest } from './hidden-files.ts';

const LISTINGS_AT_ONCE = 32;
/** A directory may be missing, or beyond the reader's rights. */
const UNREADABLE = ['ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG', 'PermissionDenied', 'BucketRefused'] as const;

/** The paths of directories end with a slash. */
export interface Directories {
  /** False if the pattern's listing has shown that the directory has no metadata. */
  mayHaveMetadata(directory: string): boolean;
  /** The paths on the first page of the directory's listing. */
  list(directory: string): Promise<string[]>;
}

/** Errors: InvalidJob. */
export async function refuseLakeTables(pattern: string, found: readonly { path: string }[], directories: Directories): Promise<void> {
  const candidates = [...possibleRoots(pattern, found)]
    .flatMap((root) => LAKE_FORMATS.map((format) => ({ root, format, directory: `${root}${format.directory}/`, isTable: false })))
    .filter(({ directory }) => directories.mayHaveMetadata(directory));
  await inParallelUntilFailure(candidates, LISTINGS_AT_ONCE, async (candidate) => {
    const { directory, format } = candidate;
    const paths = (await directories.list(directory).catch(ignoreCodes(...UNREADABLE))) ?? [];
    candidate.isTable = paths.some((path) => format.marker.test(path.slice(directory.length)));
  });
  const table = candidates.find(({ isTable }) => isTable);
  if (table) throw new DatasetError('InvalidJob', refusal(pattern, table.root, table.format));
}

/** The directories above the files that may belong to a table. A pattern can ask for a file by its name, and for a table's metadata. */
function possibleRoots(pattern: string, found: readonly { path: string }[]): Set<string> {
  const [segments, isHidden, isInternal] = [pattern.split('/'), hiddenFileTest(pattern), hiddenFileTest('')];
  const [seen, roots] = [new Set<string>(), new Set<string>()];
  for (const { path } of found) {
    const [parent, name] = splitAtName(path);
    if (seen.has(parent) || name === segments.at(-1) || isHidden(path)) continue;
    if (isLakeMetadata(path) ? segments.includes(parent.split('/').at(-2)!) : !mayBeLakeData(name)) continue;
    seen.add(parent);
    // The search starts after `oss://`, and no table has rows in a hidden directory.
    for (let at = parent.indexOf('/', /^\w+:\/\//.exec(parent)?.[0].length); at >= 0; at = parent.indexOf('/', at + 1))
      if (!isInternal(parent.slice(at))) roots.add(parent.slice(0, at + 1));
  }
  return roots;
}

function refusal(pattern: string, root: string, { name, requirements, reader }: LakeFormat): string {
  const { connection, key } = parseOutsidePath(root);
  const input = isOutsidePath(root) ? `connection: ${connection}, files: ${JSON.stringify(key || '*')}` : `files: ${JSON.stringify(root)}`;
  return `${pattern} has files of the ${name} table ${root}, which may hold replaced and deleted rows. Read the table in a job, with a function:

name: lake
requirements: [${requirements}]
tasks:
  live:
    run: { python: lake.py#read }
    inputs: { lake: { ${input} } }

# lake.py
${reader}`;
}
