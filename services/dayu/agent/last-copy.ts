import { basename } from 'node:path';
import { hasCode } from '../../base/errors.ts';
import { entriesOf } from '../../pangu/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { type Manifest, manifestSchema } from '../core/volume-copy.ts';

export interface LastCopy {
  name: string;
  manifest: Manifest;
}

/**
 * Reads the named copy (backup) of a volume from the Pangu directory `from`, or the newest copy if that one is missing: in a cluster restored from a
 * backup, the files may be a few seconds older or newer than the volume's record in Nuwa.
 */
export async function readVolumeCopy(pangu: PanguClient, from: string, name: string): Promise<LastCopy | undefined> {
  try {
    return await read(pangu, from, name);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  const found = await namesIn(pangu, from);
  const newest = found.filter((each) => each.endsWith('.json')).at(-1);
  return newest === undefined ? undefined : await read(pangu, from, basename(newest, '.json'));
}

async function read(pangu: PanguClient, from: string, name: string): Promise<LastCopy> {
  const text = (await pangu.readFile(`${from}/${name}.json`)).toString('utf8');
  return { name, manifest: manifestSchema.parse(JSON.parse(text)) };
}

/** Removes the manifests and packs (data files) that the last two copies don't need. A running cluster backup may refer to the older copy. */
export async function removeOldCopies(pangu: PanguClient, from: string, last: LastCopy, previous: LastCopy | undefined): Promise<void> {
  const needed = new Set(
    [last, ...(previous ? [previous] : [])].flatMap(({ name, manifest }) => [
      `${name}.json`,
      ...manifest.packs.map((pack) => `${pack.name}.pack`),
    ]),
  );
  // Newer files belong to another node, which has taken over the volume.
  const old = (await namesIn(pangu, from)).filter((name) => !needed.has(name) && name < last.name);
  for (const name of old) await pangu.rm(`${from}/${name}`, { force: true, skipTrash: true });
}

const namesIn = async (pangu: PanguClient, directory: string): Promise<string[]> =>
  (await entriesOf(pangu, directory)).map(({ path }) => basename(path)).sort();
