import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { WorkflowHandle } from '@temporalio/client';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import {
  joinAsAdmin,
  leftovers,
  nuwaLeader,
  outputLines,
  processesOf,
  progressOf,
  resultOf,
  type TestCluster,
} from '../../helpers/cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { awkwardTexts, sortedLines } from '../../helpers/word-count.ts';

/**
 * One process after the other is killed with SIGKILL in the middle of a job, and started again by the supervisor. The job must end with the right
 * output and leave nothing behind. So that all of it happens in the middle, every third instance waits for the same file, `<gate>-0` to `<gate>-2`: it goes
 * on with its work while the one that was just killed is still away.
 */
const GATES = [0, 1, 2];

/** A small job starts when the one before it has so many events in its history, so a kill meets jobs at all stages. */
const EVENT_STEP = 5;
const WORKER_KILLS = 3;

function job(name: string, gates: { map?: string; reduce?: string }) {
  const command = (gate: string | undefined, then: string): string[] => {
    const wait = gate ? `until [ -e "${gate}-$((FEITIAN_INSTANCE % ${GATES.length}))" ]; do sleep 0.5; done; ` : '';
    return ['sh', '-c', `${wait}exec ${then}`];
  };
  return {
    name,
    tasks: {
      map: { run: { command: command(gates.map, 'tr -s "[:space:]" "\\n"') } },
      reduce: { run: { command: command(gates.reduce, 'cut -f1') }, instances: GATES.length },
    },
    pipes: [
      { source: { filePattern: 'pangu://local/in/*', splitBytes: 300_000 }, destination: { accessPoint: 'map:input' } },
      { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
      { source: { accessPoint: 'reduce:output' }, destination: { filePattern: `pangu://local/out/${name}/` } },
    ],
  };
}

export const killedInMidJobSuite = (cluster: () => TestCluster) =>
  describe('a process killed in mid-job', () => {
    let test: TestCluster;
    let expected: string[];
    let gates: string[] = [];

    beforeAll(async () => {
      test = cluster();
      const text = awkwardTexts(11, 1_200_000, 1_000).get('plain.txt')!;
      await test.pangu.writeFile('/in/text', text, { chunkBytes: 256 * 1024, parents: true });
      expected = sortedLines([Buffer.from(text.toString('latin1').replace(/[ \t\n\v\f\r]+/g, '\n'), 'latin1')]);
    });
    // A job that still waits would hold the containers that a second try needs.
    afterEach(async () => {
      for (const gate of gates) await openWhole(gate);
      gates = [];
    });

    async function openWhole(gate: string): Promise<void> {
      for (const turn of GATES) await writeFile(`${gate}-${turn}`, '');
    }

    function newGate(name: string): string {
      const gate = join(test.dir, name);
      gates.push(gate);
      return gate;
    }

    const running = (handle: WorkflowHandle, task: string) =>
      expect.poll(async () => (await progressOf(handle)).tasks[task]?.running ?? 0, { interval: 100 }).toBeGreaterThan(0);

    async function endsWell(handle: WorkflowHandle): Promise<void> {
      await resultOf(handle);
      expect(await outputLines(test.pangu, `/out/${handle.workflowId}`)).toEqual(expected);
      expect(await leftovers(test.pangu)).toEqual([]);
      await expect.poll(() => processesOf(handle.workflowId)).toEqual([]);
    }

    it.each<[string, string, [string, string?][]]>([
      ['what maps', 'a Tubo, a chunk server, the master of Pangu', [['tubo', 'node-2'], ['pangu-chunk', 'node-3'], ['pangu-master']]],
      ['what keeps', 'FuxiMaster, the worker, the Temporal server with its database', [['fuxi-master'], ['worker'], ['temporal']]],
    ])('%s a job, one after the other: %s; it ends with the right output and no leftovers', async (what, _who, victims) => {
      const name = newId(what.replace(' ', '-'));
      const gate = newGate(name);
      const handle = await test.submit(job(name, { map: gate }), name);
      for (const [turn, [role, of]] of victims.entries()) {
        await running(handle, 'map');
        const { pid } = await test.cluster.kill(role, of);
        await writeFile(`${gate}-${turn}`, '');
        await test.cluster.awaitRestart(role, of, pid!);
      }
      await endsWell(handle);
    });

    it('the worker, while small jobs are at all stages: the output is the same every time', async () => {
      await test.pangu.writeFile('/small/text', 'b\na\n', { parents: true });
      const start = (name: string): Promise<WorkflowHandle> => {
        const { tasks, pipes } = job(name, {});
        const source = { filePattern: 'pangu://local/small/text' };
        return test.submit(
          { name, tasks: { ...tasks, reduce: { ...tasks.reduce, instances: 1 } }, pipes: [{ ...pipes[0], source }, ...pipes.slice(1)] },
          name,
        );
      };
      const handles: WorkflowHandle[] = [];
      for (let kill = 0; kill < WORKER_KILLS; kill++) {
        const first = await start(newId('killed'));
        handles.push(first);
        do {
          const next = await start(newId('killed'));
          handles.push(next);
          await expect.poll(async () => (await next.describe()).historyLength, { interval: 5 }).toBeGreaterThanOrEqual(EVENT_STEP);
        } while ((await first.describe()).status.name === 'RUNNING');
        const { pid } = await test.cluster.kill('worker');
        await test.cluster.awaitRestart('worker', undefined, pid!);
      }
      for (const handle of handles) {
        await resultOf(handle);
        expect(await outputLines(test.pangu, `/out/${handle.workflowId}`)).toEqual(['a', 'b']);
      }
      expect(await leftovers(test.pangu)).toEqual([]);
    });

    it('the leader of nuwa, and then a whole node that stays away: no session was lost, and the shuffle outputs are made again', async () => {
      const { children: before } = await test.nuwa.list('/services/tubo');
      const name = newId('lost-node'); // so that a second try is one
      const gate = newGate(name);
      const handle = await test.submit(job(name, { reduce: gate }), name);
      await running(handle, 'reduce');
      // Its own: sorting a megabyte may have cost this process the one it has had since the start.
      const member = await joinAsAdmin(test.cluster.info, 'test');
      const leader = await nuwaLeader(test.cluster.info);
      const { pid } = await test.cluster.kill('nuwa', leader);
      await writeFile(`${gate}-0`, '');
      await test.cluster.awaitRestart('nuwa', leader, pid!);
      const { children: after } = await test.nuwa.list('/services/tubo');
      // The same nodes, not made again: nobody's session expired.
      expect(after.map(({ createRevision }) => createRevision)).toEqual(before.map(({ createRevision }) => createRevision));
      await expect.poll(() => member.nuwa.session.state).toBe('live');
      await member.leave();

      await test.cluster.holdNode('node-4');
      await openWhole(gate);
      await endsWell(handle);
      await test.cluster.releaseNode('node-4');
    });

    it('a node in the middle of a sort, which stays away: each record is there once, in order', async () => {
      const random = seededRandom(5);
      const lines = Array.from({ length: 60_000 }, () => `${random.int(1_000)}\t${random.int(1e9)}`);
      await test.pangu.writeFile('/sort/lines', `${lines.join('\n')}\n`, { parents: true });
      const name = newId('sort');
      const handle = await test.submit({
        name,
        tasks: { sort: { run: { operator: 'sort', options: { keys: [{ column: 1, numeric: true }] } }, instances: 6 } },
        pipes: [
          { source: { filePattern: 'pangu://local/sort/lines', splitBytes: 10_000 }, destination: { accessPoint: 'sort:input' } },
          { source: { accessPoint: 'sort:output' }, destination: { filePattern: `pangu://local/out/${name}` } },
        ],
      });
      await expect.poll(async () => (await progressOf(handle)).tasks['sort.parts']?.done ?? 0, { interval: 20 }).toBeGreaterThan(0);
      await test.cluster.holdNode('node-3');
      await resultOf(handle);
      const parts: string[] = [];
      for await (const { path } of test.pangu.readdir(`/out/${name}`)) parts.push((await test.pangu.readFile(path)).toString());
      expect(parts).toHaveLength(6);
      const numberOf = (line: string): number => Number(line.split('\t')[0]);
      expect(parts.join('').trimEnd().split('\n')).toEqual(lines.sort((a, b) => numberOf(a) - numberOf(b)));
      expect(await leftovers(test.pangu)).toEqual([]);
      await test.cluster.releaseNode('node-3');
    });
  });
