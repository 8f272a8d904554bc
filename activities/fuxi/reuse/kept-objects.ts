/**
 * Checks whether a task's published OSS objects are unchanged. A later run can't move objects as it moves Pangu files, so such a task is skipped
 * only as a whole, and publishing then leaves its objects in place.
 */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { findObjects } from '../../../services/datasets/client.ts';
import { isOssPath } from '../../../services/datasets/core/object-path.ts';
import { partName } from '../../../services/fuxi/contract.ts';
import type { KeptFiles } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { hashFileList } from '../../../services/lineage/client.ts';
import { publishedEtag } from '../../../services/oss/client.ts';
import { objectContentVersion } from '../../../services/oss/files-contract.ts';
import { patternBelow } from '../../../services/pangu/client.ts';
import type { FuxiServices } from '../services.ts';

/**
 * If a task's destination has exactly the objects of its kept output, returns their version for lineage.
 * @param extension the file extension that the objects must have; by default, any
 */
export async function keptObjectsVersion(
  ossFiles: FuxiServices['ossFiles'],
  { outputs: [output] }: KeptFiles,
  extension?: string,
): Promise<string | undefined> {
  const { destination = '', versions = [] } = output ?? {};
  if (!isOssPath(destination) || versions.includes(false)) return undefined;
  const expected = new Map(
    versions.flatMap((version, i) => (version ? [[`${destination}/${partName(i)}${extension ?? ''}`, publishedEtag(version)]] : [])),
  );
  const objects = await findObjects(ossFiles, patternBelow(destination)).catch(ignoreCodes('NoSuchBucket'));
  if (objects?.length !== expected.size) return undefined;
  const files = objects.map((object): [string, string] => [object.path, objectContentVersion(object)]);
  const comparedPath = (path: string): string => (extension === undefined ? path.replace(/\.[^/]*$/, '') : path);
  return files.every(([path, version]) => version.startsWith(`${expected.get(comparedPath(path))}:`)) ? hashFileList(files) : undefined;
}
