import { open } from 'node:fs/promises';
import { readStored } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { StoredFile } from '../../services/backup/core/manifest.ts';

type Content = AsyncIterable<Uint8Array>;

/** Copies a file from a backup store to `path`, readable only by its owner, and syncs it. Errors: Damaged (don't use the copy then). */
export async function copyFromStore(
  store: BackupStore,
  file: StoredFile,
  path: string,
  decode: (content: Content) => Content = (content) => content,
): Promise<void> {
  await using target = await open(path, 'w', 0o600);

  for await (const piece of decode(readStored(store, file))) await target.writeFile(piece);
  await target.sync();
}
