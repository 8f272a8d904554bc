/**
 * The first step of a point-in-time restore. A span is a restorable time range: one base backup and the WAL after it. A span belongs to a series, a
 * period of uninterrupted archiving, whose id names the directory in the store.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { extract } from 'tar';
import { readJson } from '../backup/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import { hasCode, messageOf } from '../base/errors.ts';
import type { UserIds } from '../base/run-program.ts';
import { LARGE_CHUNKS } from '../base/zlib-options.ts';
import { type BaseManifest, baseManifestSchema, FILES, MANIFEST } from './base-backup.ts';
import { ArchiveError } from './contract.ts';
import type { Span } from './spans.ts';
import { prefixOf } from './stored-series.ts';

const prefixOfBase = ({ series, base }: Span): string => `${prefixOf(series.id)}base/${base.id}/`;

export const readManifest = async (store: BackupStore, span: Span): Promise<BaseManifest> =>
  (await readJson(store, `${prefixOfBase(span)}${MANIFEST}`, baseManifestSchema))!;

/** Unpacks the base backup of `span` into a data directory, and verifies every checksum. Errors: Damaged, NotPossible. */
export async function unpackBase(store: BackupStore, span: Span, dataDir: string, runAs: UserIds | undefined): Promise<void> {
  const prefix = prefixOfBase(span);
  const { files } = await readManifest(store, span);
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const owner = runAs ? { uid: runAs.uid, gid: runAs.gid } : {};
  try {
    await pipeline(
      Readable.from(store.get(`${prefix}${FILES}`)),
      createGunzip(LARGE_CHUNKS),
      extract({ cwd: dataDir, strict: true, ...owner }),
    );
    for (const { path, bytes, sha256 } of files) {
      const hash = createHash('sha256');
      await pipeline(createReadStream(join(dataDir, path)), hash);
      if (hash.digest('hex') !== sha256) throw new ArchiveError('Damaged', `${path} (${bytes} bytes) has changed since it was stored`);
    }
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).syscall !== undefined)
      throw new ArchiveError('NotPossible', `the database cannot be written to ${dataDir}: ${messageOf(cause)}`, { cause });
    const why = hasCode(cause, 'Damaged') ? cause.reason : messageOf(cause);
    throw new ArchiveError('Damaged', `the base backup ${prefix} cannot be used: ${why}`, { cause });
  }
  await writeFile(join(dataDir, 'recovery.signal'), '', { mode: 0o600 });
  if (runAs) for (const path of [dataDir, join(dataDir, 'recovery.signal')]) await chown(path, runAs.uid, runAs.gid);
}
