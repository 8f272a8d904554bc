import postgres from 'postgres';
import { type Clock, systemClock } from '../../../../services/base/clock.ts';
import { messageOf } from '../../../../services/base/errors.ts';
import type { Random } from '../../../../services/base/random.ts';
import { connectMasters } from '../../../../services/pangu/client/masters.ts';
import { createPangu, fsck } from '../../../../services/pangu/client.ts';
import { type PanguClient, PanguError } from '../../../../services/pangu/contract.ts';
import type { PanguCluster } from '../../../helpers/pangu-cluster.ts';
import { GrowingModel, type ModelFile, RandomModel } from './files.ts';
import { type Held, Holders } from './holders.ts';
import { Nodes } from './nodes.ts';
import { until } from './until.ts';

/** Clients give up sooner, so that a step without servers takes no minute. */
const SPEED = 20;
const fastClock: Clock = {
  nowMs: () => systemClock.nowMs(),
  monotonicMs: () => systemClock.monotonicMs() * SPEED,
  sleep: (ms, ...rest) => systemClock.sleep(ms / SPEED, ...rest),
};
const FILES_MAX = 6;

/** A cluster with its files and their models. Each method is one operation or fault, followed by a check of all files. */
export class World {
  readonly nodes: Nodes;
  files: ModelFile[] = [];
  readonly counts = { acknowledged: 0, failedWrites: 0, reads: 0, failedReads: 0 };
  readonly #cluster: PanguCluster;
  readonly #random: Random;
  readonly #say: (line: string) => void;
  readonly #sql: postgres.Sql;
  readonly #holders: Holders;
  readonly #snapshots = new Map<string, Held>();
  /** Files of which faults have destroyed the last copy of some data. */
  readonly #lost = new Set<ModelFile>();
  #writer: PanguClient;
  #created = 0;

  constructor(cluster: PanguCluster, random: Random, say: (line: string) => void) {
    this.#cluster = cluster;
    this.#random = random;
    this.#say = say;
    this.#sql = postgres(cluster.databaseUrl, { max: 1 });
    this.#holders = new Holders(this.#sql);
    this.nodes = new Nodes(cluster);
    this.#writer = this.#client();
  }

  async write(file: ModelFile): Promise<void> {
    if (file.isUnsure || this.#lost.has(file)) return;
    await this.#holders.observe();
    const write = file.plan(this.#random);
    const written = this.#holders.of(file.path).filter(write.touches);
    const isDone = await this.#attempt(`write ${file.path}`, () => write.run(this.#writer));
    this.counts[isDone ? 'acknowledged' : 'failedWrites']++;
    if (!isDone) await file.close().catch(() => {});
    else if (file instanceof GrowingModel && file.kind === 'log') await this.#logReported(file);
    await this.#holders.observe(written);
    await this.#check();
  }

  async close(file: ModelFile): Promise<void> {
    if (!(await this.#attempt(`close ${file.path}`, () => file.close()))) await this.killWriter();
    await this.#check();
  }

  async clone(file: RandomModel): Promise<void> {
    if (this.files.length >= FILES_MAX || this.#lost.has(file)) return;
    const path = `/clone-${++this.#created}`;
    await this.#attempt(`clone ${file.path} to ${path}`, async () => void this.files.push(await file.clone(this.#writer, path)));
    await this.#check();
  }

  /** Moves a replica, as a balance does. */
  async move(): Promise<void> {
    const chunks = this.#holders.entries();
    const [chunk, { file, index, nodes }] = chunks[this.#random.int(chunks.length)]!;
    const from = nodes[this.#random.int(nodes.length)]!;
    await this.#attempt(`move chunk ${index} of ${file} from ${from}`, () => this.#masters.moveReplica({ chunk, from, seal: false }));
    await this.#check();
  }

  async killWriter(): Promise<void> {
    this.#say('the writer dies');
    for (const file of this.files) file.abandon();
    await this.#writer.close();
    this.#writer = this.#client();
  }

  /** Has the files of a dead writer recovered, with the servers that are up. */
  async recover(): Promise<void> {
    const reopen = async (file: ModelFile): Promise<unknown> => {
      if (file instanceof GrowingModel && file.kind === 'log') return undefined;
      return (await this.#writer.open(file.path, file instanceof RandomModel ? 'r+' : 'a')).close();
    };
    await Promise.all(this.files.map((file) => this.#attempt(`recover ${file.path}`, () => reopen(file))));
    await this.#check();
  }

  async crash(...nodes: string[]): Promise<void> {
    if (nodes.length === 0) return;
    this.#say(`crash ${nodes.join(' ')}`);
    await Promise.all(nodes.map((node) => this.nodes.crash(node)));
    await this.#check();
  }

  async start(node: string): Promise<void> {
    this.#say(`start ${node}`);
    await this.nodes.start(node);
    await this.#check();
  }

  async snapshot(node: string): Promise<void> {
    this.#say(`snapshot of ${node}`);
    await this.#holders.observe();
    this.#snapshots.set(node, this.#holders.heldBy(node));
    this.nodes.snapshot(node);
  }

  /** The node crashes, and will start with its last snapshot or an empty disk. */
  async replaceDisk(node: string, how: 'older' | 'empty'): Promise<void> {
    this.#say(`${node} gets an ${how} disk`);
    await this.nodes.crash(node);
    await until(
      `a copy to ${node} does not end`,
      async () => (await this.#sql`select from pangu.copies where node = ${node}`).length === 0,
    );
    await this.#holders.observe();
    const held = how === 'older' ? this.#snapshots.get(node) : undefined;
    if (held) this.nodes.rollBack(node);
    else this.nodes.wipe(node);
    this.#holders.replaceDisk(node, held ?? new Map());
    await this.#check();
  }

  /** Starts all nodes and closes all files. Repair must then make every replica right. Files that are lost are replaced. */
  async heal(): Promise<void> {
    this.#say('heal');
    for (const node of this.#cluster.nodes) await this.nodes.start(node);
    await this.#check();
    await this.killWriter();
    const gone = this.files.filter((file) => this.#lost.has(file) || file.isUnsure || file.path.startsWith('/clone'));
    for (const file of gone) if (this.#lost.has(file)) await this.#remove(file);
    let problems = '';
    await until(
      () => `repair does not end: ${problems}`,
      async () => {
        const report = await fsck(this.#cluster.cluster.kuafu, this.#writer.cluster, { verify: true });
        const open = await this.#sql`select name from pangu.inodes where writer is not null and deleted_at is null`;
        problems = JSON.stringify([...report.problems.filter(({ severity }) => severity === 'error'), ...open]);
        return problems === '[]';
      },
    );
    await this.#check();
    for (const file of gone) await this.#remove(file);
    await this.#createFiles();
    await this.#holders.verified();
    this.#snapshots.forEach((held) => void held.clear());
  }

  async stop(): Promise<void> {
    await this.#writer.close();
    await this.#sql.end();
  }

  get #masters() {
    return connectMasters(this.#cluster.cluster.kuafu, this.#writer.cluster);
  }

  #client(): PanguClient {
    const { kuafu, nuwa } = this.#cluster.cluster;
    return createPangu({ cluster: this.#cluster.pangu.cluster, kuafu, nuwa, clock: fastClock });
  }

  async #createFiles(): Promise<void> {
    const patient = this.#cluster.pangu;
    for (const minReplicas of [1, 2]) {
      if (this.files.some(({ path }) => path.startsWith(`/random${minReplicas}`))) continue;
      this.files.push(await RandomModel.create(patient, `/random${minReplicas}-${++this.#created}`, minReplicas));
    }
    for (const kind of ['append', 'log'] as const) {
      if (this.files.some(({ path }) => path.startsWith(`/${kind}`))) continue;
      const file = new GrowingModel(`/${kind}-${++this.#created}`, kind);
      await file.plan(this.#random).run(patient);
      await file.close();
      this.files.push(file);
    }
  }

  async #remove(file: ModelFile): Promise<void> {
    if (!this.files.includes(file)) return;
    this.files = this.files.filter((other) => other !== file);
    await this.#writer.unlink(file.path);
  }

  /** A log's primary reports its length within half a second. Only a disk that is older than that can be recognised by itself. */
  #logReported({ path, acknowledged }: GrowingModel): Promise<void> {
    return until(`no master knows the length of ${path}`, async () => {
      const [row] = await this
        .#sql`select sum(c.length) from pangu.chunks c join pangu.inodes i on i.id = c.file where '/' || i.name = ${path}`;
      return Number(row!.sum) >= acknowledged.length;
    });
  }

  /** An operation may fail with any of Pangu's errors. @returns whether it succeeded */
  async #attempt(what: string, work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      this.#say(what);
      return true;
    } catch (error) {
      if (!(error instanceof PanguError)) throw error;
      this.#say(`${what}: ${messageOf(error).slice(0, 150)}`);
      return false;
    }
  }

  /** A read returns what was acknowledged, or an error. It must succeed if each chunk has a holder that is up. */
  async #check(): Promise<void> {
    await Promise.all(
      this.files.map(async (file) => {
        let failure = '';
        await until(
          () => `${file.path} cannot be read, although disks that are up must hold it: ${failure}`,
          async () => {
            // A new client knows of no failures, and so tries any replica.
            const bytes = await this.#client()
              .readFile(file.path)
              .catch((error) => void (failure = messageOf(error)));
            this.counts[bytes ? 'reads' : 'failedReads']++;
            const wrong = bytes && file.judge(bytes);
            if (wrong) throw new Error(`${file.path} was read without an error, but ${wrong}`);
            return bytes !== undefined || !this.#isHeld(file, this.nodes.up);
          },
        );
        if (!this.#isHeld(file, new Set(this.#cluster.nodes))) this.#lost.add(file);
      }),
    );
    await this.#holders.observe();
  }

  #isHeld(file: ModelFile, nodes: ReadonlySet<string>): boolean {
    return this.#holders.of(file.path).every(({ holders }) => [...holders].some((node) => nodes.has(node)));
  }
}
