/** Small Python steps, each of which adds one to a number. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';
import { untilQuiet } from '../host-load.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';

export interface Steps {
  shape: 'chain' | 'parallel';
  steps: number;
}

export interface System {
  name: string;
  /** Rejects unless the last number of a chain, or the sum of the parallel ones, is `expected`. @returns its own duration in ms, if it measures one */
  run(request: Steps & { expected: number }): Promise<unknown>;
}

const files = { 'steps.py': readFileSync(new URL('steps.py', import.meta.url), 'utf8') };

export function jobOfFunctions({ shape, steps }: Steps) {
  const numbers = [...Array(steps).keys()];
  const first = { run: { python: 'steps.py#first' } };
  const tasks =
    shape === 'parallel'
      ? [{ ...first, forEach: numbers }]
      : numbers.map((i) => (i === 0 ? first : { run: { python: 'steps.py#increment' }, input: `step${i - 1}` }));
  const named = tasks.map((task, i) => [`step${i}`, { ...task, result: i === tasks.length - 1 }]);
  return { name: shape, files, tasks: Object.fromEntries(named) };
}

/** Each program reads the number from its standard input, and prints the next one. */
export function chainOfCommands(steps: number) {
  const names = Array.from({ length: steps }, (_, i) => `step${i}`);
  return {
    name: 'commands',
    files: { 'increment.py': 'import sys\nprint(int(sys.stdin.read() or 0) + 1)\n' },
    tasks: Object.fromEntries(names.map((name) => [name, { run: { command: ['python3', 'increment.py'] } }])),
    pipes: names.map((name, i) => ({
      source: { accessPoint: `${name}:output` },
      ...(i + 1 < steps
        ? { destination: { accessPoint: `${names[i + 1]}:input` }, shuffle: 'one-to-one' }
        : { destination: { filePattern: 'pangu://local/number', overwrite: true } }),
    })),
  };
}

export const asCommands = ({ submit, pangu }: TestCluster): System => ({
  name: 'Feitian, a job of commands',
  async run({ steps, expected }) {
    await resultOf(await submit(chainOfCommands(steps)));
    assert.deepEqual(await outputLines(pangu, '/number'), [String(expected)]);
  },
});

export const asJob = ({ submit }: TestCluster): System => ({
  name: 'Feitian, a job',
  async run({ expected, ...steps }) {
    const { values } = await resultOf(await submit(jobOfFunctions(steps)));
    assert.equal(
      Object.values(values!)
        .flat()
        .reduce((sum, { n }) => sum + Number(n), 0),
      expected,
    );
  },
});

/** The time is that of the run, without the start of its worker, since the peers' processes run already too. */
export const asPipeline = ({ dir }: TestCluster): System => ({
  name: 'Feitian, a pipeline',
  async run({ shape, steps, expected }) {
    const file = fileURLToPath(new URL('workflows.ts', import.meta.url));
    const { code, stdout, stderr } = await feitian(['pipeline', 'run', `${file}#${shape}`, '--set', `steps=${steps}`, '--json'], {
      FEITIAN_DIR: dir,
    });
    assert.equal(code, 0, stdout + stderr);
    const { values, startedAtMs, closedAtMs } = JSON.parse(stdout);
    assert.equal(values[shape][0].value, expected);
    return closedAtMs - startedAtMs;
  },
});

/** The systems take turns, after a short run that starts their processes and installs their libraries. */
export async function measureSteps(
  ours: readonly System[],
  peers: readonly System[],
  { shape, steps }: Steps,
  rounds: number,
  say: (line: string) => void,
): Promise<Row> {
  const request = (steps: number) => ({ shape, steps, expected: shape === 'chain' ? steps : (steps * (steps + 1)) / 2 });
  const seconds = new Map([...ours, ...peers].map((system) => [system, [] as number[]]));
  for (const system of seconds.keys()) {
    say(`${system.name} warms up …`);
    await system.run(request(4));
  }
  await untilQuiet();
  for (let round = 0; round < rounds; round++)
    for (const [system, times] of seconds) {
      const startedMs = performance.now();
      const ms = await system.run(request(steps));
      times.push(Number(ms ?? performance.now() - startedMs) / 1_000);
      const busySeconds = await untilQuiet();
      say(`${system.name}: ${times.at(-1)!.toFixed(1)} s, and the host was busy for ${busySeconds} s more`);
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
