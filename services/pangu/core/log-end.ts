/**
 * Determines where a log file's open chunk ends if one of its servers has failed, was restarted or hangs. The primary replica starts a batch of
 * records when all replicas have the previous batch on disk, and acknowledges a batch when all have it. So replicas differ only in the last batch,
 * which starts at `settledLength`. A replica that ends before that has lost data: a restarted server truncates a chunk at the first damage.
 *
 * If a replica that never lost data (`certain`) lacks the last batch, that batch was not acknowledged. Without such a replica nobody can tell, and
 * the longest replica wins. A writer whose reply was lost learns from the stored number of its last call whether its records are in the log.
 */
export interface FoundReplica {
  readonly node: string;
  readonly length: number;
  readonly settledLength?: number | undefined;
  readonly certain?: boolean | undefined;
}

/** The chunk's `length`. `whole`: the nodes whose replicas have at least this length. `short`: those that lack only the last batch. */
export interface LogEnd {
  readonly length: number;
  readonly whole: readonly string[];
  readonly short: readonly string[];
  /**
   * `lost`: acknowledged bytes are missing on all of these replicas; `lastBatch`: the last batch may be missing. In both cases, servers that did
   * not answer may have more.
   */
  readonly unsure?: 'lost' | 'lastBatch';
}

/** `reportedLength`: the length that masters know to be acknowledged. */
export function endOfLog(reportedLength: number, replicas: readonly FoundReplica[]): LogEnd {
  const lastBatchStart = Math.max(0, ...replicas.map((replica) => replica.settledLength ?? 0));
  const settledLength = Math.max(reportedLength, lastBatchStart);
  const intact = replicas.filter(({ length }) => length > 0 && length >= settledLength);
  const certain = intact.filter((replica) => replica.certain);
  const lost = intact.length === 0 && settledLength > 0;
  const length = certain.length > 0 ? Math.min(...certain.map(lengthOf)) : Math.max(lost ? settledLength : 0, ...intact.map(lengthOf));
  const nodes = (which: (length: number) => boolean): string[] =>
    replicas.filter((replica) => which(replica.length)).map(({ node }) => node);
  return {
    length,
    whole: length === 0 ? [] : nodes((other) => other >= length),
    short: nodes((other) => other < length && other > 0 && other >= lastBatchStart),
    ...(lost ? { unsure: 'lost' } : intact.length > 0 && certain.length === 0 ? { unsure: 'lastBatch' } : {}),
  };
}

const lengthOf = ({ length }: FoundReplica): number => length;
