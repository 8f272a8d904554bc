/**
 * In a range shuffle, each reading instance gets one range of keys. All readers must use the same bounds, or records would be lost or read twice.
 * That holds even if a rerun of lost input yields different records. So the bounds are chosen once per job: each reader that finds none in
 * `directory` proposes some, and the first proposal is published.
 */
import { hasCode } from '../../../base/errors.ts';
import { newId } from '../../../base/ids.ts';
import type { PanguClient } from '../../../pangu/contract.ts';
import { storageFailure } from '../failures.ts';

export async function agreeOnRanges(pangu: PanguClient, directory: string, propose: () => Promise<Uint8Array[]>): Promise<Uint8Array[]> {
  const chosen = `${directory}/chosen`;
  const found = await readBounds(pangu, chosen);
  if (found) return found;
  const bounds = (await propose()).map((key) => Buffer.from(key).toString('base64'));
  try {
    const id = newId();
    const proposal = `${directory}/${id}`;
    await pangu.writeFile(proposal, JSON.stringify(bounds), { parents: false });
    // Publishing a directory is atomic and fails if it exists. A plain file would be visible before it is complete.
    await pangu.publish(id, [{ directory: chosen, files: [{ from: proposal, name: 'bounds.json' }] }]);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw storageFailure(error, `write ${directory}`);
  }
  return (await readBounds(pangu, chosen)) ?? agreeOnRanges(pangu, directory, propose);
}

async function readBounds(pangu: PanguClient, chosen: string): Promise<Uint8Array[] | undefined> {
  try {
    const bounds: string[] = JSON.parse((await pangu.readFile(`${chosen}/bounds.json`)).toString());
    return bounds.map((key) => Buffer.from(key, 'base64'));
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw storageFailure(error, `read ${chosen}`);
  }
}
