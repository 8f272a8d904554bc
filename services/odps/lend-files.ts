import { randomBytes } from 'node:crypto';
import type { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { ServiceHandlers } from '../kuafu/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { LENT_BYTES_MAX, type odpsService, SqlError } from './contract.ts';
import { lentDirectory } from './core/lent-path.ts';

type Lend = ServiceHandlers<typeof odpsService>['lend'];

/** Handles the call `lend`: stores a client's local files in Pangu so that its queries can read them, and removes them when the call ends. */
export function lendFiles(pangu: Pick<PanguClient, 'createWriteStream' | 'rm'>, cluster: string): Lend {
  return async ({ isTable }, { incoming, send, signal }) => {
    const directory = lentDirectory(cluster, randomBytes(16).toString('hex'));
    try {
      await store(pangu, directory, incoming, isTable ? Number.POSITIVE_INFINITY : LENT_BYTES_MAX);
      await send({ directory });
      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
      return {};
    } finally {
      await pangu.rm(directory, { recursive: true, force: true, skipTrash: true });
    }
  };
}

async function store(
  pangu: Pick<PanguClient, 'createWriteStream'>,
  directory: string,
  incoming: Parameters<Lend>[1]['incoming'],
  bytesMax: number,
): Promise<void> {
  let file: { name: string; stream: Writable } | undefined;
  const close = async (): Promise<void> => {
    if (!file) return;
    file.stream.end();
    await finished(file.stream);
  };
  let bytes = 0;
  for await (const { body, attachment } of incoming) {
    bytes += attachment.length;
    if (bytes > bytesMax) throw new SqlError('TooLarge', `files of your disk have more than ${bytesMax / 2 ** 20} MiB`);
    if (file?.name !== body.name) {
      await close();
      file = { name: body.name, stream: pangu.createWriteStream(`${directory}/${body.name}`, { parents: true, mode: 'wx' }) };
    }
    const { stream } = file!;
    await new Promise<void>((resolve, reject) => stream.write(attachment, (error) => (error ? reject(error) : resolve())));
  }
  await close();
}
