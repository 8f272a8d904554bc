import { messageOf } from '../../base/errors.ts';
import { makeSnapshotFile } from './make.ts';
import type { SnapshotRequest, SnapshotterMessage } from './run.ts';

/** The child process that makes a snapshot for a Nuwa server: one request, one reply (`mark`: the last entry covered). Exits if its server dies. */
process.once('disconnect', () => process.exit(1));

process.once('message', (request: SnapshotRequest) => {
  const answer = (message: SnapshotterMessage): void => {
    process.send!(message, () => process.exit(message.kind === 'made' ? 0 : 1));
  };
  makeSnapshotFile(request).then(
    (mark) => answer({ kind: 'made', mark }),
    (error: unknown) => answer({ kind: 'failed', problem: messageOf(error) }),
  );
});
