import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import type { ChunkServerContract } from '../chunk-contract.ts';
import type { NodeFailures } from '../core/node-failures.ts';
import type { HedgedReads } from './hedge.ts';
import type { WriterLease } from './lease.ts';
import type { LocalChunks } from './local-chunks.ts';
import type { Masters } from './masters.ts';

/** Shared by all parts of a Pangu client. `hedges`: hedged reads. `local`: direct reads from this node's disks. */
export interface ClientContext {
  readonly masters: Masters;
  chunkServerAt(address: string): ServiceClient<ChunkServerContract>;
  /** The node on which this client runs, if it belongs to the cluster. */
  readonly node?: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly failures: NodeFailures;
  /** Nodes that recently did not respond for a while. Readers try them last. */
  readonly slow: NodeFailures;
  readonly hedges: HedgedReads;
  readonly local: LocalChunks;
  readonly writerLease: WriterLease;
}
