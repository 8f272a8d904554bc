import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeRanges } from '../../services/archive/spans.ts';
import { seededRandom } from '../helpers/seeded-random.ts';
import { FAULTS, type FaultName, type Target, Victim } from '../services/rds/faults.ts';
import { until, whyNoHosts } from '../services/rds/hosts.ts';
import { WAYS } from '../services/rds/writers.ts';

const FAULTS_MIN = 100;
const GAP_MS_MAX = 30_000;
const TARGETS: Target[] = ['primary', 'primary', 'primary', 'synchronous', 'other'];

/** Kills, freezes and cuts a database of three instances: `faults` times, or else 100 times and on until the minutes are over. Its backups must have every row too. */
export async function run({
  minutes,
  faults,
  seed = Date.now() % 1_000_000,
  say,
}: {
  minutes: number;
  faults?: number;
  seed?: number;
  say: (line: string) => void;
}) {
  const whyNot = whyNoHosts();
  if (whyNot) throw new Error(whyNot);
  say(`seed ${seed}`);
  const random = seededRandom(seed);
  const names = Object.keys(FAULTS) as FaultName[];
  const victim = await Victim.start();
  const { writers, machines } = victim;
  const slow: string[] = [];
  let longestMs = 0;
  process.once('SIGINT', () => void victim.stop().finally(() => process.exit(130)));
  try {
    const untilMs = performance.now() + minutes * 60_000;
    for (let count = 1; count <= (faults ?? FAULTS_MIN) || (faults === undefined && performance.now() < untilMs); count++) {
      // At first, the primary gets each fault once.
      const isFirst = count <= names.length;
      const [name, target] = isFirst
        ? [names[(count + seed) % names.length]!, 'primary' as const]
        : [names[random.int(names.length)]!, TARGETS[random.int(TARGETS.length)]!];
      const beganMs = performance.now();
      const gapMs = await victim.suffer(name, target);
      const line = `${count}. ${name} (${target}): no writes for ${(gapMs / 1_000).toFixed(1)} s`;
      say(`${line}, whole again after ${Math.round((performance.now() - beganMs) / 1_000)} s`);
      longestMs = Math.max(longestMs, gapMs);
      if (gapMs > GAP_MS_MAX) slow.push(line);
      const [lost, late] = [await writers.lost(), writers.fromOldPrimaries()];
      if (lost.length + late.length > 0) throw new Error(`lost rows: ${lost.join(' ')}; rows of a second primary: ${late.join(' ')}`);
      await assertNoGap(victim);
    }
    await writers.stop();
    const restored = (await machines.feitian('rds', 'restore', 'shop', '--to', 'latest', '--instances', '1')).trim();
    const lacking = await writers.lost(restored);
    if (lacking.length > 0) throw new Error(`the backups lack ${lacking.length} rows`);
    await assertNoGap(victim);
    say(`${writers.confirmed.length} rows confirmed, none lost; no writes for at most ${(longestMs / 1_000).toFixed(1)} s`);
    say(WAYS.map((way) => `${way}: ${writers.confirmed.filter((row) => row.way === way).length}`).join(', '));
    if (slow.length > 0) throw new Error(`writes were away for too long:\n${slow.join('\n')}`);
  } catch (error) {
    const file = join(tmpdir(), `feitian-soak-rds-${seed}.log`);
    await writeFile(file, await machines.feitian('rds', 'logs', 'shop', '-n', '2000').catch(String));
    say(`the logs are in ${file}`);
    throw error;
  } finally {
    await victim.stop();
  }
}

async function assertNoGap(victim: Victim): Promise<void> {
  const moments = await until(
    'the backups',
    async () => (await victim.status()).instances.find(({ backups }) => backups)?.backups?.moments,
  );
  if (moments.length !== 1) throw new Error(`the backups have a gap: ${describeRanges(moments)}`);
}
