import { createReadStream } from 'node:fs';
import type { Odps } from './print-answer.ts';

/** One upload. The ODPS server keeps its files while the `lend` call stays open; `end` cancels that call. */
export interface Loan {
  /** Temporary directory in the cluster. */
  directory: string;
  end(): void;
}

/** Uploads local files, each under its `name`. */
export async function lend(odps: Odps, files: readonly { path: string; name: string }[], request: { isTable?: true } = {}): Promise<Loan> {
  const call = odps.lend(request);
  // The call ends by cancellation, which is not a failure of the command.
  call.reply.catch(() => {});
  for (const { path, name } of files) {
    // Send the name first, so that an empty file is created too.
    await call.send({ name });
    for await (const piece of createReadStream(path, { highWaterMark: 1 << 18 })) await call.send({ name }, piece as Buffer);
  }
  call.end();
  const answer = await call[Symbol.asyncIterator]().next();
  if (answer.done) {
    await call.reply;
    throw new Error('the cluster did not take the file');
  }
  return { directory: answer.value.body.directory, end: () => call.cancel() };
}
