import { FeitianError, tryOr } from '../../../base/errors.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { PanguError } from '../../contract.ts';
import type { Participant } from '../../participant-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { fenceDirectory } from '../tree/fence-directory.ts';
import { moveFiles } from '../tree/move-files.ts';
import { lockTree } from '../tree/quotas.ts';
import { publish } from './publish.ts';

/** Publishes directories, and commits the participants' changes in the same transaction. */
export async function publishWith(context: MasterContext, request: Request<'publishWith'>, attachment: Uint8Array, owner: string) {
  const changes = parseChanges(context, attachment);
  await publish(context, request, owner, async (tx) => {
    const preparing = { tx, serialize: () => lockTree(tx), fenceDirectory: (path: string) => fenceDirectory(tx, path) };
    const prepared: unknown[] = [];
    for (const { participant, change } of changes) prepared.push(await participant.prepare?.(preparing, change as never).catch(asRefusal));
    return async () => {
      for (const [i, { participant, change }] of changes.entries())
        await participant.commit({ tx, moveFiles: (moves) => moveFiles(tx, moves, owner) }, change as never, prepared[i]).catch(asRefusal);
      faultPoint('publish.committing');
    };
  });
  faultPoint('publish.committed');
  return {};
}

/** Sorts the changes by participant, so that all transactions take their locks in the same order. */
function parseChanges({ participants = {} }: MasterContext, attachment: Uint8Array): { participant: Participant; change: unknown }[] {
  const changes = tryOr(() => Object.entries(JSON.parse(Buffer.from(attachment).toString())), undefined);
  if (!changes) throw new PanguError('EINVAL', 'the attachment is not a JSON object');
  const order = Object.keys(participants);
  return changes
    .sort(([a], [b]) => order.indexOf(a) - order.indexOf(b))
    .map(([name, change]) => {
      if (!Object.hasOwn(participants, name))
        throw new PanguError('EINVAL', `this master can't publish ${name}`, { details: { unknownParticipant: name } });
      return { participant: participants[name]!, change };
    });
}

function asRefusal(error: unknown): never {
  if (error instanceof PanguError || !(error instanceof FeitianError)) throw error;
  throw new PanguError('EINVAL', error.reason, { cause: error, details: { participantCode: error.code } });
}
