import { type Command, InvalidArgumentError } from 'commander';
import { Guests } from '../../../services/ecs/client.ts';
import { MIB, type Quota } from '../../../services/ecs/contract.ts';
import { type QuotaUsage, quotaUsageOf, RESOURCES } from '../../../services/ecs/core/quota.ts';
import { groupNameSchema } from '../../../services/fuxi/groups-contract.ts';
import { type ClusterConnection, onCluster } from '../../connect/cluster.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes } from '../../terminal/units.ts';
import { size, wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';

type Limit = number | 'none';
type QuotaOptions = VerbOptions & { machines?: Limit; cpu?: Limit; memory?: Limit; disk?: Limit };

interface GroupUsage {
  group: string;
  used: QuotaUsage;
  limits: Quota;
}

const orNone =
  (parse: (text: string) => number) =>
  (text: string): Limit =>
    text === 'none' ? text : parse(text);

function cores(text: string): number {
  if (!/^\d+(\.\d+)?$/.test(text)) throw new InvalidArgumentError('not a number.');
  return Number(text);
}

/** `feitian ecs quota`: shows and sets the resource limits for the guests (VMs and containers) of a quota group. */
export function registerQuota(ecs: Command): void {
  verb(
    ecs,
    'quota [group]',
    'show what the guests of each quota group use, or set limits; "none" removes one. Stopped guests and snapshots count too',
    'feitian ecs quota',
    'feitian ecs quota research --machines 10 --cpu 16 --memory 64g --disk 1t',
  )
    .option('--machines <number>', 'how many guests', orNone(wholeNumber))
    .option('--cpu <cores>', 'their processors', orNone(cores))
    .option(
      '--memory <size>',
      'their memory',
      orNone((text) => Math.floor(size(text) / MIB)),
    )
    .option('--disk <size>', 'their disks and snapshots', orNone(size))
    .run(onCluster, quota, usageTable);
}

async function quota({ nuwa }: ClusterConnection, group: string | undefined, options: QuotaOptions): Promise<GroupUsage[]> {
  const problem = groupNameSchema.optional().safeParse(group).error?.issues[0];
  if (problem) throw new UsageError(`the name of a quota group ${problem.message}`);
  const given = { machines: options.machines, cpu: options.cpu, memoryMiB: options.memory, diskBytes: options.disk };
  const changes = Object.entries(given).filter(([, limit]) => limit !== undefined);
  const guests = new Guests(nuwa);
  if (changes.length > 0) {
    if (group === undefined) throw new UsageError('name the quota group, such as: default');
    await guests.changeQuotas(({ [group]: before, ...others }) => {
      const limits = Object.entries<Limit | undefined>({ ...before, ...Object.fromEntries(changes) }).filter(
        ([, limit]) => limit !== 'none',
      );
      return limits.length > 0 ? { ...others, [group]: Object.fromEntries(limits) } : others;
    });
  }
  const [all, quotas] = [await guests.list(), new Map(Object.entries(await guests.quotas()))];
  const groups = group === undefined ? [...new Set([...quotas.keys(), ...all.map(({ quotaGroup }) => quotaGroup)])].sort() : [group];
  return groups.map((each) => ({ group: each, used: quotaUsageOf(each, all), limits: quotas.get(each) ?? {} }));
}

function usageTable(uses: readonly GroupUsage[]): string {
  if (uses.length === 0) return 'there are no guests, and no limits';
  const text = { machines: String, cpu: String, memoryMiB: (mib: number) => formatBytes(mib * MIB), diskBytes: formatBytes };
  const rows = uses.map(({ group, used, limits }) => [
    group,
    ...RESOURCES.map((resource) =>
      [used[resource], limits[resource] ?? []]
        .flat()
        .map((amount) => text[resource](amount))
        .join(' of '),
    ),
  ]);
  return renderTable(['quota group', right('guests'), right('cpu'), right('memory'), right('disk')], rows);
}
