import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { RANDOM_RETURN_MS } from '../../random-contract.ts';
import { discardChunks, NODES } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import {
  type ClaimedFile,
  claimFile,
  type RecoveryOptions,
  type RecoveryOutcome,
  recordClaimed,
  type SeenWith,
  unclaim,
} from '../files/recovery-claim.ts';
import { DEAD } from '../replicas/dead-nodes.ts';
import { ACKNOWLEDGED } from '../tree/quotas.ts';
import { askVersion, keepReplicas } from './random-replicas.ts';

/**
 * Closes a `random` file whose writer has failed. Its last writes may be on some replicas and not on others, and readers must not see both
 * states.
 *
 *   0. wait     if some of its servers have just come back, for the others
 *   1. claim    one transaction: `epoch` increases, so that requests of the old writer or of an earlier recovery are refused. A hidden file is
 *               removed at once. If a chunk has no replica on a registered server, nothing more is done
 *   2. fence    each chunk gets the next version on all of its servers, which then refuse late writes of the old writer, and return their `digest`
 *   3. equal    replicas can only differ in writes that were not acknowledged. The content that most of them have is kept, and the others fetch
 *               the differences. Replicas that do not answer or fail no longer count
 *   4. record   one transaction, if the epoch is unchanged: size of the file, chunks that were never created are deleted, state `closed`, no writer
 *
 * Every step can be repeated. A chunk that still has to be cut (its row is shorter than a normal chunk) is cut. The file ends at the last written
 * byte, so acknowledged writes after the size that a master knew are kept.
 */
const CLAIM_MS = 60_000;
const PULL_TIMEOUT_MS = 60_000;
const CUT_TIMEOUT_MS = 10_000;
const PARALLEL_MAX = 8;
const LOOK_MS = 250;

interface Chunk {
  chunk: string;
  index: number;
  length: number;
  version: number;
  nodes: string[];
}

type State = { node: string; end: number; digest: number };

export async function recoverRandomFile(
  context: MasterContext,
  file: string,
  was: SeenWith,
  { force = false }: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  await awaitReturningServers(context, file);
  const claimed = await claimFile(context, { file, kind: 'random', was, force, claimMs: CLAIM_MS });
  if (typeof claimed === 'string') return claimed;
  const chunks = await rows<Chunk>(
    context.db,
    sql`select c.id as chunk, c.index, c.length, c.version, ${NODES} as nodes from pangu.chunks c where c.file = ${file} order by c.index`,
  );
  const made = chunks.filter(({ length }) => length > 0);
  if (made.some(({ nodes }) => !nodes.some((node) => context.chunkServers.get(node)))) {
    await unclaim(context, claimed);
    return 'missing';
  }
  const ends: (number | undefined)[] = [];
  try {
    await inParallel(
      made.entries(),
      PARALLEL_MAX,
      () => true,
      async ([at, chunk]) => {
        ends[at] = await settleChunk(context, claimed, chunk);
      },
    );
  } catch (error) {
    if (hasCode(error, 'ESTALE')) return 'moved'; // another recovery has taken over
    throw error;
  }
  if (ends.some((end) => end === undefined)) {
    await unclaim(context, claimed);
    return 'missing';
  }
  const written = made.map(({ index }, i) => (ends[i]! > 0 ? index * claimed.chunkBytes + ends[i]! : 0));
  const outcome = await record(
    context,
    claimed,
    chunks.filter(({ length }) => length === 0).map(({ chunk }) => chunk),
    Math.max(claimed.size, ...written),
  );
  context.log.info({ file, chunks: made.length, outcome }, 'file.recovered');
  return outcome;
}

/** Without this, the first server that is back after an outage would keep the only replicas. */
async function awaitReturningServers(context: MasterContext, file: string): Promise<void> {
  const giveUpAtMs = performance.now() + 2 * RANDOM_RETURN_MS;
  for (;;) {
    const holders = await rows<{ node: string; chunk: string; version: number }>(
      context.db,
      sql`
        select distinct on (r.node) r.node, c.id as chunk, c.version
        from pangu.inodes i join pangu.chunks c on c.file = i.id join pangu.replicas r on r.chunk = c.id
        where i.id = ${file} and i.kind = 'random' and i.state = 'open' and c.length > 0 and r.node not in ${DEAD}`,
    );
    const lastReturnMs = Math.max(...holders.map(({ node }) => context.chunkServers.get(node)?.upSinceMs ?? Number.NEGATIVE_INFINITY));
    if (performance.now() >= Math.min(lastReturnMs + RANDOM_RETURN_MS, giveUpAtMs)) return;
    // A server that was killed stays registered for some seconds, so ask each.
    const answers = await Promise.all(holders.map(({ node, ...chunk }) => askVersion(context, node, chunk)));
    if (!answers.includes(undefined)) return;
    await delay(LOOK_MS);
  }
}

/** @returns the end of the chunk; undefined if no replica answers */
async function settleChunk(context: MasterContext, file: ClaimedFile, chunk: Chunk): Promise<number | undefined> {
  try {
    // All replicas are kept at first. Those that cannot get the new version are dropped.
    const row = await keepReplicas(context, {
      chunk: chunk.chunk,
      version: chunk.version,
      survivors: chunk.nodes,
      epoch: file.epoch,
      leastReplicas: 1,
    });
    const states = (await Promise.all(row.nodes.map((node) => askVersion(context, node, row)))).filter((state) => state !== undefined);
    const [kept] = states.sort((a, b) => agreeing(states, b) - agreeing(states, a));
    if (!kept) return undefined;
    const equal = await Promise.all(
      states.map(async (state) => state.digest === kept.digest || (await pull(context, file, row, kept, state.node))),
    );
    const survivors = states.filter((_, i) => equal[i]).map(({ node }) => node);
    let { version, nodes } = row;
    if (survivors.length < nodes.length) {
      const wish = { chunk: chunk.chunk, version, survivors, epoch: file.epoch, leastReplicas: 1 };
      ({ version, nodes } = await keepReplicas(context, wish));
    }
    if (chunk.length === file.chunkBytes) return kept.end;
    await cut(context, { ...chunk, version, nodes });
    return Math.min(kept.end, chunk.length);
  } catch (error) {
    context.log.warn({ file: file.id, chunk: chunk.chunk, error: messageOf(error) }, 'random.not-recovered');
    if (hasCode(error, 'ESTALE')) throw error;
    return undefined;
  }
}

const agreeing = (states: readonly State[], { digest }: State): number => states.filter((other) => other.digest === digest).length;

/** @returns whether the replica on `node` is now equal to `kept` */
async function pull(
  { chunkServers, chunkServerAt, log }: MasterContext,
  file: ClaimedFile,
  { chunk, version }: { chunk: string; version: number },
  kept: State,
  node: string,
): Promise<boolean> {
  const [server, source] = [chunkServers.get(node), chunkServers.get(kept.node)];
  if (!server || !source) return false;
  const from = { node: source.id, address: source.address };
  try {
    const request = { node, chunk, version, capacityBytes: file.chunkBytes, from };
    const pulled = await chunkServerAt(server.address).randomPull(request, { timeoutMs: PULL_TIMEOUT_MS });
    log.info({ chunk, node, from: kept.node, bytes: pulled.copiedBytes }, 'random.made-equal');
    return pulled.digest === kept.digest;
  } catch (error) {
    log.warn({ chunk, node, error: messageOf(error) }, 'random.not-made-equal');
    return false;
  }
}

/** Throws if a replica cannot be cut; the next recovery continues. */
async function cut({ chunkServers, chunkServerAt }: MasterContext, { chunk, version, length, nodes }: Chunk): Promise<void> {
  await Promise.all(
    nodes.map(async (node) => {
      const server = chunkServers.get(node);
      if (!server) throw new Error(`${node} is down`);
      await chunkServerAt(server.address).randomCut({ node, chunk, version, length, durable: true }, { timeoutMs: CUT_TIMEOUT_MS });
    }),
  );
}

function record(context: MasterContext, file: ClaimedFile, unmade: readonly string[], size: number): Promise<RecoveryOutcome> {
  return recordClaimed(context, file, async (tx) => {
    await discardChunks(tx, unmade);
    await tx.execute(sql`update pangu.chunks set length = ${file.chunkBytes} where file = ${file.id} and length > 0`);
    await tx.execute(sql`
      update pangu.inodes set state = 'closed', writer = null, recovery_until = null, size = ${size}, reserved = null, modified_at = now()
      from ${ACKNOWLEDGED} where id = ${file.id}`);
  });
}
