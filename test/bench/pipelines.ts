/**
 * Small Python steps beside Prefect and Dagster, and the cost of skipping: `npm run bench -- pipelines --peers DIR`, where DIR is made by
 * `python3 -m venv DIR` and `DIR/bin/pip install prefect dagster`. The parts are `unchanged`, `chain`, `timeline`, `parallel` and `files`.
 */

import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import { openCluster } from '../helpers/cluster.ts';
import type { BenchOptions, Row } from './main.ts';
import { startPythonPeers } from './peers/python-peers.ts';
import { measureOneChangedFile, measureUnchanged } from './pipelines/skipping.ts';
import { asCommands, asJob, asPipeline, chainOfCommands, jobOfFunctions, measureSteps } from './pipelines/steps.ts';
import { measureTimeline } from './pipelines/timeline.ts';

const PEERS = [
  { name: 'Prefect', library: 'prefect', script: new URL('pipelines/on-prefect.py', import.meta.url) },
  { name: 'Dagster', library: 'dagster', script: new URL('pipelines/on-dagster.py', import.meta.url) },
];

export async function run({ quick, say, only, rounds = quick ? 1 : 3, peers: directory }: BenchOptions): Promise<Row[]> {
  const { peers } = await startPythonPeers(directory, PEERS, say);
  // The peers start Python directly too. The shim of a version manager takes five times as long as Python itself.
  const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' });
  process.env.PATH = `${dirname(python)}:${process.env.PATH}`;
  // The cluster of `feitian up`.
  const cluster = await openCluster({ together: false, nuwaServers: 3 });
  const scale = quick ? 0.1 : 1;
  try {
    const ours = [asJob(cluster), asPipeline(cluster)];
    const parts = {
      unchanged: () => measureUnchanged(cluster, rounds),
      chain: () => measureSteps([asCommands(cluster), ...ours], peers, { shape: 'chain', steps: 40 * scale }, rounds, say),
      timeline: async () => [
        await measureTimeline(cluster, 'functions', jobOfFunctions({ shape: 'chain', steps: 40 * scale })),
        await measureTimeline(cluster, 'commands', chainOfCommands(40 * scale)),
      ],
      parallel: () => measureSteps(ours, peers, { shape: 'parallel', steps: 200 * scale }, rounds, say),
      files: () => measureOneChangedFile(cluster, 10_000 * scale, rounds),
    };
    const rows: Row[] = [];
    for (const [name, measure] of Object.entries(parts)) {
      if (only && !only.split(',').includes(name)) continue;
      say(`${name} …`);
      rows.push(...[await measure()].flat());
    }
    return rows;
  } finally {
    await Promise.all([cluster.stop(), ...peers.map((peer) => peer.close())]);
  }
}
