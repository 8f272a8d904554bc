import { hasCode } from '../../base/errors.ts';
import { commonLength } from '../core/recovery.ts';
import type { LocatedChunk, Replica } from '../master-contract.ts';
import type { ClientContext } from './context.ts';

/** A server that takes longer is ignored, and the length is determined from the others. */
const STATE_TIMEOUT_MS = 2_000;

/** `changed`: the master has newer data on the file than `chunk`. `unsure`: a log's primary gave no length, so a master must determine it. */
export interface VisibleLength {
  length: number;
  changed: boolean;
  unsure?: boolean;
}

/**
 * Returns how much of an open chunk readers may see. That is the shortest length among the replicas that answer, because those bytes survive however
 * the writer ends (core/recovery.ts). A replica that is shorter than the length reported to a master is ignored: the writer has dropped it. A
 * restarted replica may have lost unsynced bytes.
 *
 * In a `log` file, readers see what is acknowledged. Only the chunk's primary replica knows that length, and only while it `leads`, which a restart
 * ends. A chunk's first records are reported to a master before they are acknowledged, so a length of 0 there needs no further check.
 */
export async function visibleLength(context: ClientContext, chunk: LocatedChunk): Promise<VisibleLength> {
  const { replicas, primary } = chunk;
  if (primary !== undefined) {
    const [primaryState] = await getStates(
      context,
      chunk,
      replicas.filter(({ node }) => node === primary),
    );
    // A primary that has fewer bytes than the masters know of has lost the chunk and created it again.
    if (primaryState !== 'changed' && primaryState?.leads && primaryState.acknowledgedLength >= chunk.length)
      return { length: primaryState.acknowledgedLength, changed: primaryState.sealed };
    return { length: chunk.length, changed: chunk.length === 0, unsure: chunk.length > 0 };
  }
  const answers = await getStates(context, chunk, replicas);
  const states = answers.filter((answer) => answer !== 'changed');
  const upToDate = states.filter(({ length }) => length >= chunk.length);
  return {
    length: upToDate.length > 0 ? commonLength(upToDate) : chunk.length,
    // Servers that don't answer may have restarted at other addresses.
    changed: states.length === 0 || states.length < answers.length || states.some(({ sealed }) => sealed),
  };
}

interface State {
  length: number;
  acknowledgedLength: number;
  sealed: boolean;
  leads?: boolean | undefined;
  certain?: boolean | undefined;
}

/** Asks the replicas for the chunk's state, and returns the answers that arrive. `changed`: the location or ticket from the master is outdated. */
async function getStates(
  { chunkServerAt }: ClientContext,
  chunk: LocatedChunk,
  replicas: readonly Replica[],
): Promise<(State | 'changed')[]> {
  const answers = await Promise.all(
    replicas.map(async ({ node, address }): Promise<(State | 'changed')[]> => {
      if (address === undefined) return [];
      try {
        const request = { node, chunk: chunk.chunk, ticket: chunk.ticket };
        return [await chunkServerAt(address).chunkState(request, { timeoutMs: STATE_TIMEOUT_MS })];
      } catch (error) {
        if (hasCode(error, 'NoTicket', 'WrongNode') || (hasCode(error, 'NoChunk') && (chunk.length > 0 || chunk.primary)))
          return ['changed'];
        return [];
      }
    }),
  );
  return answers.flat();
}
