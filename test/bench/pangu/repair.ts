import { setTimeout as delay } from 'node:timers/promises';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { type MasterContract, masterService } from '../../../services/pangu/master-contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { withPostgres } from '../../helpers/postgres.ts';
import type { BenchOptions, Row } from '../main.ts';
import { Latencies } from '../nuwa/latencies.ts';
import { PIECE_BYTES } from './stage.ts';

/**
 * What the loss of a node costs: how much is copied for what it held, how long that takes at the pace that a cluster has unless told otherwise, and how much later those
 * who read and write meanwhile have their answers. Each chunk server is a process, and all share the host's disk.
 */
const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const FILES = 32;
const READ_BYTES = 64 * 1024;
const SMALL_BYTES = 4 * 1024;
/** Foreground clients: one request at a time, with a short pause after each. */
const READERS = 4;
const WRITERS = 2;
const PAUSE_MS = 20;
const BEFORE_SECONDS = 15;

export async function repair({ quick, say }: BenchOptions): Promise<Row[]> {
  const postgres = await withPostgres({ durable: true });
  const cluster = await startPanguCluster({
    nodes: NODES.map((id, i) => ({ id, rack: `r${i % 3}` })),
    processes: ['pangu-master', 'pangu-chunk'],
    databaseUrl: postgres.url,
  });
  const load = new Foreground(cluster.pangu, (quick ? 8 : 32) * PIECE_BYTES);
  try {
    const master = cluster.cluster.kuafu.service(masterService, 'nuwa://test/pangu-master/');
    await load.fill();
    await load.during(delay(BEFORE_SECONDS * 1000));
    const before = await load.during(delay(BEFORE_SECONDS * 1000));
    const [lost, during] = await loseNode(cluster, master, load, say);
    const rows: Row[] = [{ what: 'repair: a node was lost', figures: lost }];
    for (const what of ['read', 'create'] as const) {
      const [calm, busy] = [before[what].quantile(0.99), during[what].quantile(0.99)];
      rows.push({
        what: `repair: ${what === 'read' ? '64 KiB read anywhere' : '4 KiB files created'}, p99 ms`,
        figures: { before: calm, during: busy, ratio: busy / calm, wanted: '≤ 2', met: busy / calm <= 2 ? 'yes' : 'no' },
      });
    }
    return rows;
  } finally {
    await cluster.stop();
    await postgres.stop();
  }
}

/** Measures from when the masters declare the node dead until no chunk lacks a replica. */
async function loseNode(
  cluster: PanguCluster,
  master: ServiceClient<MasterContract>,
  load: Foreground,
  say: (line: string) => void,
): Promise<[Row['figures'], Seen]> {
  const node = NODES[0]!;
  await master.setHealing({ settings: { deadAfterMs: 2_000 } });
  await cluster.killChunkServer(node);
  while (!(await master.controlState({})).missed.some((missed) => missed.node === node && missed.deadAtMs)) await delay(20);
  const startedMs = performance.now();
  const during = await load.during(
    (async () => {
      while ((await master.lacking({ limit: 1 })).chunks > 0) await delay(100);
    })(),
  );
  const seconds = (performance.now() - startedMs) / 1000;
  const bytesOf = async (kind: 'nodeDead' | 'replicaMade'): Promise<number> =>
    (await master.ledger({ kinds: [kind], limit: 5_000 })).entries.reduce((sum, { bytes }) => sum + bytes, 0);
  const [lost, copied] = [await bytesOf('nodeDead'), await bytesOf('replicaMade')];
  say(`${Math.round(lost / 1e6)} MB lost, ${Math.round(copied / 1e6)} MB copied in ${seconds.toFixed(1)} s`);
  return [{ 'MB lost': lost / 1e6, 'copied / lost': copied / lost, 'seconds to full redundancy': seconds }, during];
}

interface Seen {
  read: Latencies;
  create: Latencies;
}

/** Those who use the cluster while it heals. */
class Foreground {
  readonly #pangu: PanguClient;
  readonly #fileBytes: number;
  #made = 0;

  constructor(pangu: PanguClient, fileBytes: number) {
    this.#pangu = pangu;
    this.#fileBytes = fileBytes;
  }

  async fill(): Promise<void> {
    const bytes = Buffer.alloc(this.#fileBytes, 'what lies there ');
    for (let i = 0; i < FILES; i++) await this.#pangu.writeFile(`/large-${i}`, bytes, { chunkBytes: 8 * PIECE_BYTES });
    await this.#pangu.mkdir('/small');
  }

  /** How long each thing took while `work` went on. */
  async during(work: Promise<unknown>): Promise<Seen> {
    const seen: Seen = { read: new Latencies(), create: new Latencies() };
    let over = false;
    const again = async (latencies: Latencies, once: () => Promise<unknown>): Promise<void> => {
      while (!over) {
        const beganMs = performance.now();
        await once();
        latencies.add(performance.now() - beganMs);
        await delay(PAUSE_MS);
      }
    };
    const people = [
      ...Array.from({ length: READERS }, () => again(seen.read, () => this.#read())),
      ...Array.from({ length: WRITERS }, () => again(seen.create, () => this.#create())),
    ];
    await work.finally(() => {
      over = true;
    });
    await Promise.all(people);
    return seen;
  }

  async #read(): Promise<void> {
    const file = await this.#pangu.open(`/large-${Math.floor(Math.random() * FILES)}`, 'r');
    await file.read(Math.floor((Math.random() * this.#fileBytes) / READ_BYTES) * READ_BYTES, READ_BYTES);
    await file.close();
  }

  async #create(): Promise<void> {
    await this.#pangu.writeFile(`/small/${this.#made++}`, Buffer.alloc(SMALL_BYTES), { mode: 'wx' });
  }
}
