import { type Command, InvalidArgumentError } from 'commander';
import { type Limit, limitSchema } from '../../../services/ots/contract.ts';
import { withOss } from '../../connect/oss.ts';
import { withOts } from '../../connect/ots.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatCount, formatLimit } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';

type PerSecond = number | 'any';
type LimitOptions = VerbOptions & { key?: string; reads?: PerSecond; writes?: PerSecond };

/** Timeout for listing the access keys. OSS serves that list, and a cluster may run without OSS. */
const KEYS_MS_MAX = 3_000;

/** `feitian ots limit`: shows and sets rate limits for a table or an access key. Each OTS server (frontend) enforces them separately. */
export function registerLimit(ots: Command): void {
  verb(
    ots,
    'limit [table]',
    'show or set how many reads and writes a second each frontend accepts for a table, or from an access key',
    'feitian ots limit',
    'feitian ots limit carts --reads 2000 --writes 500',
    'feitian ots limit --key FTABCDEFGHIJKLMNOPQR --writes any',
  )
    .option('--key <accessKeyId>', 'an access key instead of a table', accessKeyId)
    .option('--reads <n>', 'reads a second; "any" removes the limit', perSecond)
    .option('--writes <n>', 'writes a second; "any" removes the limit', perSecond)
    .addHelpText(
      'after',
      '\nEach frontend counts by itself, so two frontends accept twice as many. A change holds everywhere within 5 seconds.',
    )
    .answer(limit, (limits) => (limits.length > 0 ? tableOfLimits(limits) : 'no limit is set, or none that you may manage'));
}

async function limit(table: string | undefined, { dir, key, reads, writes }: LimitOptions): Promise<Limit[]> {
  if (table !== undefined && key !== undefined) throw new UsageError('give a table or --key, but not both');
  const [kind, name] = key === undefined ? (['table', table] as const) : (['key', key] as const);
  const isSetting = (reads ?? writes) !== undefined;
  if (isSetting && name === undefined) throw new UsageError('say what is to be limited: a table, or --key');
  const limits = await withOts(dir, async (ots) => {
    const current = (await ots.limits({})).limits.filter((each) => name === undefined || (each.kind === kind && each.name === name));
    if (!isSetting) return current;
    const changed = (which: 'reads' | 'writes', given = current[0]?.[which] ?? ('any' as PerSecond)) => (given === 'any' ? null : given);
    const wanted = { kind, name: name!, reads: changed('reads', reads), writes: changed('writes', writes) };
    await ots.setLimit(wanted);
    return [wanted];
  });
  if (isSetting && key !== undefined && (limits[0]!.reads ?? limits[0]!.writes) !== null) await warnIfUnknown(dir, key);
  return limits;
}

/** Warns if the access key does not exist, because a limit on a mistyped id would have no effect. */
async function warnIfUnknown(dir: string, key: string): Promise<void> {
  const { keys } = await withOss(dir, (oss) => oss.keys({}, { timeoutMs: KEYS_MS_MAX })).catch(() => ({ keys: [] }));
  if (!keys.some(({ accessKeyId, revokedAtMs }) => accessKeyId === key && revokedAtMs === undefined))
    say(`feitian: the limit is set, but ${key} was not found among the access keys that you manage; see: feitian key s3 list`);
}

function accessKeyId(text: string): string {
  if (!/^FT[A-Z\d]{18}$/.test(text)) throw new InvalidArgumentError('not the id of an access key; see: feitian key s3 list');
  return text;
}

function perSecond(text: string): PerSecond {
  if (text === 'any') return text;
  if (!/^\d+$/.test(text) || !limitSchema.shape.reads.safeParse(Number(text)).success)
    throw new InvalidArgumentError('not a whole number from 1 to 1000000000, or "any".');
  return Number(text);
}

function tableOfLimits(limits: readonly Limit[]): string {
  return renderTable(
    ['for', 'name', right('reads a second'), right('writes a second')],
    limits.map(({ kind, name, reads, writes }) => [kind, name, formatLimit(reads, formatCount), formatLimit(writes, formatCount)]),
  );
}
