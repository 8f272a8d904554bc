/** Decides when a new format of data may be written. */

import { outlivesUpgrade } from '../keepers/contract.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import { METRICS_SERVICE } from '../shennong/contract.ts';
import { compareVersions } from './core/compatibility.ts';
import { childrenOf, type Reader, readAlive, readMembers } from './read-members.ts';
import type { UpgradeRecord } from './upgrade-contract.ts';
import { changeUpgradeRecord, readUpgradeRecord } from './upgrade-record.ts';

/** A format that a release reads from the start, but writes only on demand. Until then, the way back stays open. */
interface OptionalFormat {
  name: string;
  format: number;
  /** The first version that reads it. */
  since: string;
}

const isWritten = ({ written }: UpgradeRecord, { name, format }: OptionalFormat): boolean => (written.formats[name] ?? 0) >= format;

async function allowsFormat(nuwa: Reader, record: UpgradeRecord, wanted: OptionalFormat): Promise<boolean> {
  if (isWritten(record, wanted)) return true;
  const [members, alive] = [await readMembers(nuwa), await readAlive(nuwa)];
  // A host that is down may return with any version.
  if (record.running !== undefined || members.some(({ name }) => !alive.has(name))) return false;
  const registered = await childrenOf(nuwa, `${SERVICES_PATH}/${METRICS_SERVICE}`);
  const processes = registered.map(({ value }) => parseServiceInfo(value).attributes).filter(({ role }) => !outlivesUpgrade(role));
  const versions = [record.current ?? wanted.since, ...processes.map(({ version }) => String(version ?? 0))];
  return versions.every((version) => compareVersions(version, wanted.since) >= 0);
}

/** Whether every process of the cluster reads the format. */
export const mayWriteFormat = async (nuwa: Reader, wanted: OptionalFormat): Promise<boolean> =>
  allowsFormat(nuwa, await readUpgradeRecord(nuwa), wanted);

/** Closes the way back, if the format may be written. @returns whether it is recorded */
export async function recordFormat(nuwa: NuwaClient, wanted: OptionalFormat): Promise<boolean> {
  const changed = await changeUpgradeRecord(nuwa, async (record) => {
    if (isWritten(record, wanted) || !(await allowsFormat(nuwa, record, wanted))) return record;
    return { ...record, written: { ...record.written, formats: { ...record.written.formats, [wanted.name]: wanted.format } } };
  });
  return isWritten(changed, wanted);
}
