import { readdir, readFile } from 'node:fs/promises';
import { S3 } from '@aws-sdk/client-s3';
import type { WorkflowHandle } from '@temporalio/client';
import { describe, expect, it } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { leftovers, outputLines, processesOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

const Bucket = 'together';
const ROWS = 600;
const RUNS = [1, 2];
/** About the length of a job's history when it begins to publish. */
const EVENTS_BEFORE_PUBLISHING = 100;

/** Each of the three outputs has the rows `id,twice`. */
const tasksOf = (run: number) => ({
  numbers: { run: { sql: `select range as id from range(${ROWS})` } },
  rests: { run: { sql: 'select range as rest from range(3)' } },
  doubled: {
    run: sh(`awk 'NR == 1 { print "id,twice"; next } { print $1 "," 2 * $1 }'`, { stdin: 'csv', stdout: 'csv' }),
    input: 'numbers',
    batches: true,
    instances: 3,
    checks: { unique: ['id'], rowsMin: ROWS },
    output: { table: 'together', partition: { run } },
  },
  parts: { run: { sql: 'from doubled where id % 3 = $rest' }, forEach: 'rests', output: { path: `/together/${run}`, format: 'csv' } },
  objects: { run: { sql: 'from parts' }, output: { path: `oss://${Bucket}/${run}`, format: 'csv' } },
});

/** All instances connect to instance 0, and fail if a connection breaks. In the first round they then wait; in a later one they succeed. */
const GANG = `
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
const { RANK, WORLD_SIZE, MASTER_ADDR, MASTER_PORT, FEITIAN_ATTEMPT: round, FEITIAN_NODE: node, READY } = process.env;
let peers = RANK === '0' ? WORLD_SIZE - 1 : 1;
function join(socket) {
  socket.resume().on('close', () => round === '1' && process.exit(1));
  if (--peers > 0) return;
  if (round === '1') writeFileSync(READY + node, '');
  else process.stdout.write(JSON.stringify({ rank: +RANK, round: +round }) + '\\n', () => process.exit());
}
if (RANK === '0') createServer(join).listen(+MASTER_PORT);
else (function dial() {
  const socket = connect(+MASTER_PORT, MASTER_ADDR, () => join(socket)).on('error', () => setTimeout(dial, 50));
})();`;

export const killedTablesSuite = (cluster: () => TestCluster) =>
  describe('kills under jobs in the short form', () => {
    const { start, sql } = shortJobs(cluster);
    const random = seededRandom(RUN_SEED);

    async function killNode(): Promise<void> {
      const { cluster: processes } = cluster();
      const node = `node-${1 + random.int(4)}`;
      await processes.holdNode(node);
      await processes.releaseNode(node);
    }

    async function killWorker(): Promise<void> {
      const { cluster: processes } = cluster();
      await processes.awaitRestart('worker', undefined, (await processes.kill('worker')).pid!);
    }

    /** Waits until the job's history has that many events, or it publishes, or it has ended. */
    async function reach(job: WorkflowHandle, events: number): Promise<void> {
      const isThere = async (): Promise<boolean> => {
        const { historyLength, status, raw } = await job.describe();
        const publishes = raw.pendingActivities?.some(({ activityType }) => /^(load|publish)/.test(activityType!.name!));
        return historyLength >= events || publishes || status.name !== 'RUNNING';
      };
      await expect.poll(isThere, { interval: 10, timeout: 120_000 }).toBe(true);
    }

    it('nodes and the worker at random times: the table, the directory and the objects appear together, with each row once', async () => {
      const { pangu, dir, cluster: processes } = cluster();
      const credentials = JSON.parse(await readFile(clusterLayoutOf(dir).s3KeyFile, 'utf8'));
      const s3 = new S3({ endpoint: processes.info.oss!.endpoint, region: processes.info.oss!.region, credentials, forcePathStyle: true });
      await s3.createBucket({ Bucket });
      const readers: Record<string, (run: number) => Promise<string[] | undefined>> = {
        table: async (run) =>
          (await sql(`select id, twice from together where run = ${run}`).catch(ignoreCodes('UnknownTable')))?.map(String),
        directory: (run) => outputLines(pangu, `/together/${run}`).catch(ignoreCodes('ENOENT')),
        async objects(run) {
          const { Contents = [] } = await s3.listObjectsV2({ Bucket, Prefix: `${run}/` });
          const texts = Contents.map(async ({ Key }) => (await s3.getObject({ Bucket, Key })).Body!.transformToString());
          return (await Promise.all(texts)).flatMap((text) => text.trimEnd().split('\n'));
        },
      };
      const expected = Array.from({ length: ROWS }, (_, id) => `${id},${2 * id}`).sort();
      const appeared = new Set<number>();
      async function readAll(): Promise<void> {
        for (const run of RUNS)
          for (const [output, read] of Object.entries(readers)) {
            const rows = ((await read(run)) ?? []).filter((row) => row !== 'id,twice');
            if (rows.length > 0) appeared.add(run);
            if (appeared.has(run)) expect(rows.sort(), `the ${output} of run ${run}`).toEqual(expected);
          }
      }

      const jobs = await Promise.all(RUNS.map((run) => start(tasksOf(run))));
      let isOver = false;
      const watch = async (): Promise<void> => {
        while (!isOver) await readAll();
      };
      const killAt = async (kill: () => Promise<void>, ...events: number[]): Promise<void> => {
        for (const at of events.sort((a, b) => a - b)) await reach(jobs[0]!, at).then(kill);
      };
      const anyTime = (): number => random.int(EVENTS_BEFORE_PUBLISHING);
      // In half of the runs, the worker dies while the job publishes.
      const kills = [killAt(killNode, anyTime(), anyTime()), killAt(killWorker, random.int(2 * EVENTS_BEFORE_PUBLISHING))];
      await Promise.all([watch(), Promise.all([...kills, ...jobs.map(resultOf)]).finally(() => (isOver = true))]);
      await readAll();
      s3.destroy();
      expect([...appeared].sort()).toEqual(RUNS);
      expect(await leftovers(pangu)).toEqual([]);
    });

    it('a node under a gang: it starts again as one, and the failures of the others do not count', async () => {
      const { dir, cluster: processes } = cluster();
      const train = {
        run: { command: [process.execPath, 'gang.mjs'], stdout: 'json' },
        env: { READY: `${dir}/gang-on-` },
        gang: true,
        instances: 3,
        resources: { cpu: 2 },
        retry: { maxAttempts: 1 },
        result: true,
      };
      const job = await start({ train }, { files: { 'gang.mjs': GANG } });
      const nodes = async () => (await readdir(dir)).flatMap((name) => /^gang-on-(.*)/.exec(name)?.[1] ?? []).sort();
      await expect.poll(nodes).toHaveLength(3);
      const victim = (await nodes())[random.int(3)]!;
      await processes.holdNode(victim);
      const rows = (await resultOf(job).finally(() => processes.releaseNode(victim))).values!.train!;
      expect(rows).toEqual([0, 1, 2].map((rank) => ({ rank, round: rows[0]!.round })));
      await expect.poll(() => processesOf(job.workflowId)).toEqual([]);
    });
  });
