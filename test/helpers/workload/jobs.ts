import assert from 'node:assert/strict';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { type Clients, readObject } from './clients.ts';
import type { Load } from './load.ts';

const Bucket = 'jobs';
const ITEMS = [1, 2, 3];
const PROBE = { name: 'probe', tasks: { probe: { run: { command: ['true'] }, instances: 1 } } };

/** The first task takes some seconds, so that faults hit it. The second reads its output from other nodes. */
const documentOf = (id: number): object => ({
  name: 'sum',
  tasks: {
    count: { run: { command: ['sh', '-c', `sleep 5; seq $(($FEITIAN_EACH_ITEM * 1000 + ${id}))`] }, forEach: ITEMS },
    sum: { run: { command: ['awk', '{ sum += $1 } END { print sum }'] }, instances: 1, output: `oss://${Bucket}/${id}` },
  },
  pipes: [{ source: { accessPoint: 'count:output' }, destination: { accessPoint: 'sum:input' }, shuffle: 'hash' }],
});

const sumOf = (id: number): number => ITEMS.map((item) => item * 1000 + id).reduce((sum, last) => sum + (last * (last + 1)) / 2, 0);

export async function jobsLoad(clients: Clients): Promise<Load> {
  const jobs: Promise<void>[] = [];
  let probes = 0;
  let verified = 0;
  await clients.s3(clients.present[0]!).createBucket({ Bucket });

  async function run(id: number): Promise<void> {
    const result = await clients.execute('fuxiJob', `sum-${id}`, documentOf(id));
    if (result instanceof Error) assert.fail(`the job sum-${id} has failed: ${result.cause}`);
  }

  function step(): Promise<void> {
    jobs.push(run(jobs.length));
    return jobs.at(-1)!;
  }

  return {
    name: 'jobs',
    kind: 'workflows',
    pauseMs: 120_000,
    step,
    async begin() {
      const id = `sum-${jobs.length}`;
      step().catch(() => {}); // `verify` reports it.
      await clients.progress<JobProgress>(id, ({ tasks: { count } }) => count !== undefined && count.running + count.done > 0);
    },
    async probe() {
      const result = await clients.execute('fuxiJob', `probe-${++probes}`, PROBE);
      if (result instanceof Error) assert.fail(`a new job has failed: ${result.cause}`);
    },
    async verify(host, scope) {
      const { length } = await Promise.all(jobs);
      const s3 = clients.s3(host);
      for (let id = scope === 'all' ? 0 : verified; id < length; id++) {
        const output = String(await readObject(s3, Bucket, `${id}/part-00000`));
        assert.deepEqual({ id, output }, { id, output: `${sumOf(id)}\n` });
      }
      verified = length;
      return length;
    },
  };
}
