/** The RPC method `readersOf`: for each given output, the records of the outputs that were made from it. */
import { type LineageContext, publicRecord } from '../context.ts';
import type { LineageRecord, Output } from '../contract.ts';
import { parseTarget } from '../parse-target.ts';
import { isAnyOf, overlaps, readRecords } from '../read-records.ts';
import type { Snapshot } from '../snapshot.ts';
import { inputs, records } from '../tables.ts';
import { recordId } from '../versions.ts';

export async function readersOf(
  context: LineageContext,
  request: { outputs: Output[] },
): Promise<{ readers: LineageRecord[][]; withheld: number }> {
  const { snapshot, mayRead } = context;
  const outputs = request.outputs.map((output) => parseTarget(context, output));
  const ids = await findReaders(snapshot, outputs);
  const byId = new Map(
    (await readRecords(snapshot.db, isAnyOf(records.id, [...new Set(ids.flat())]))).map((record) => [record.id, record]),
  );
  const withheld = new Set<string>();
  const readers = outputs.map(({ location }, i) =>
    ids[i]!.flatMap((id) => {
      if (mayRead(location) && mayRead(byId.get(id)!.location)) return [publicRecord(byId.get(id)!)];
      withheld.add(id);
      return [];
    }),
  );
  return { readers, withheld: withheld.size };
}

/** For each output, the ids of the records that read it. */
export async function findReaders(snapshot: Snapshot, outputs: readonly Output[]): Promise<string[][]> {
  const { db } = snapshot;
  const names = new Map((await readRecords(db, isAnyOf(records.id, outputs.map(recordId)))).map(({ id, names }) => [id, names]));
  const all = outputs.map((output) => ({ output, names: names.get(recordId(output)), readers: new Set<string>() }));
  const byLocation = new Map<string, typeof all>();
  for (const each of all) byLocation.get(each.output.location)?.push(each) ?? byLocation.set(each.output.location, [each]);
  for (const [location, here] of byLocation) {
    const readBy = await snapshot.outputSelector(location, here);
    for (const { source, record } of await db.select().from(inputs).where(overlaps(inputs.root, location)))
      for (const { readers } of readBy(source)) readers.add(record);
  }
  return all.map(({ readers }) => [...readers]);
}
