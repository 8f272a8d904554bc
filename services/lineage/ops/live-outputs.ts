/** The RPC method `liveOutputs`: follows the records upstream, to find the outputs that have the present state of a database. */
import { isStepTable } from '../../fuxi/inputs-contract.ts';
import type { LineageContext } from '../context.ts';
import type { Output } from '../contract.ts';
import { isRewritten } from '../core/live-outputs.ts';
import { isDatabasePath } from '../core/locations.ts';
import { overlaps, readRecords, type StoredRecord } from '../read-records.ts';
import type { Snapshot } from '../snapshot.ts';
import { records } from '../tables.ts';

export async function liveOutputs(
  { snapshot, mayRead }: LineageContext,
  { locations }: { locations: string[] },
): Promise<{ outputs: Output[] }> {
  const outputs: Output[] = [];
  for (const location of new Set(locations))
    for (const record of await readRecords(snapshot.db, overlaps(records.location, location)))
      if (mayRead(record.location) && isRewritten(record) && (await followsDatabase(snapshot, record))) outputs.push(record.output);
  return { outputs };
}

async function followsDatabase(snapshot: Snapshot, record: StoredRecord): Promise<boolean> {
  const reached = new Map([[record.id, record]]);
  for (const { inputs } of reached.values())
    for (const { root, source } of inputs) {
      if (isDatabasePath(root)) return true;
      // The table of a pipeline's step only passes rows on within one run.
      for (const read of await snapshot.recordsReadBy(source))
        if (isStepTable(read.location) || isRewritten(read)) reached.set(read.id, read);
    }
  return false;
}
