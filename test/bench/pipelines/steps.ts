/** Small Python steps, each of which adds one to a number. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';

export interface Steps {
  shape: 'chain' | 'parallel';
  steps: number;
}

export interface System {
  name: string;
  /** Rejects unless the last number of a chain, or the sum of the parallel ones, is `expected`. */
  run(request: Steps & { expected: number }): Promise<void>;
}

const files = { 'steps.py': readFileSync(new URL('steps.py', import.meta.url), 'utf8') };

export const asJob = ({ submit }: TestCluster): System => ({
  name: 'Feitian, a job',
  async run({ shape, steps, expected }) {
    const numbers = [...Array(steps).keys()];
    const first = { run: { python: 'steps.py#first' } };
    const tasks =
      shape === 'parallel'
        ? [{ ...first, forEach: numbers }]
        : numbers.map((i) => (i === 0 ? first : { run: { python: 'steps.py#increment' }, input: `step${i - 1}` }));
    const named = tasks.map((task, i) => [`step${i}`, { ...task, result: i === tasks.length - 1 }]);
    const { values } = await resultOf(await submit({ name: shape, files, tasks: Object.fromEntries(named) }));
    assert.equal(
      Object.values(values!)
        .flat()
        .reduce((sum, { n }) => sum + Number(n), 0),
      expected,
    );
  },
});

/** The systems take turns, after a short run that starts their processes and installs their libraries. */
export async function measureSteps(
  ours: readonly System[],
  peers: readonly System[],
  { shape, steps }: Steps,
  rounds: number,
): Promise<Row> {
  const request = (steps: number) => ({ shape, steps, expected: shape === 'chain' ? steps : (steps * (steps + 1)) / 2 });
  const seconds = new Map([...ours, ...peers].map((system) => [system, [] as number[]]));
  for (const system of seconds.keys()) await system.run(request(4));
  for (let round = 0; round < rounds; round++)
    for (const [system, times] of seconds) {
      const startedMs = performance.now();
      await system.run(request(steps));
      times.push((performance.now() - startedMs) / 1_000);
    }
  const medianOf = (system: System): number => median(seconds.get(system)!);
  const ratios =
    peers.length === 0
      ? []
      : ours.map((system) => [`${system.name} / the faster peer`, medianOf(system) / Math.min(...peers.map(medianOf))]);
  return {
    what: `${steps} Python steps ${shape === 'chain' ? 'in a row' : 'side by side'}`,
    figures: Object.fromEntries([...[...seconds.keys()].map((system) => [`${system.name}, seconds`, medianOf(system)]), ...ratios]),
  };
}
