/** Turns each kind of source into a script of pg_dump. Nothing is stored on the way, so a transfer needs no disk space of its own. */
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { hasCode, messageOf } from '../../base/errors.ts';
import { assertScript, type DumpPart, type DumpReader, HEAD_BYTES, invalidDump } from '../core/dump/dump-reader.ts';
import { ROLES_SQL, type Role } from '../core/dump/roles.ts';
import { unsealUrl } from '../sealed-url.ts';
import type { DumpSource } from '../transfer-contract.ts';
import { type ToolCall, type Transfer, toolOutput } from './tool.ts';

export interface SourceServer {
  version: number;
  bytes: number;
  roles: Role[];
}

/** `options` are for pg_dump or pg_restore, so a plain file ignores them. Errors: TransferFailed. */
export async function* readDump(
  transfer: Transfer,
  source: DumpSource,
  reader: DumpReader,
  options: string[] = [],
): AsyncGenerator<DumpPart> {
  const args = ['--create', ...options];
  const script =
    'file' in source
      ? scriptOfFile(transfer, () => transfer.files.read(source.file), args)
      : toolOutput(
          transfer,
          'pg_dump',
          callOfSource(transfer, source.sealedUrl, [...args, '--encoding=UTF8', '--lock-wait-timeout=300000']),
        );
  try {
    for await (const chunk of script) {
      transfer.signal.throwIfAborted();
      yield* reader.read(chunk.toString('latin1'));
    }
  } catch (error) {
    const isUnreadable = hasCode(error, 'ENOENT', 'EISDIR') || (error as NodeJS.ErrnoException).code?.startsWith?.('Z_');
    throw isUnreadable ? invalidDump(`the file can't be read: ${messageOf(error)}`) : error;
  }
  yield* reader.end();
}

export async function describeServer(transfer: Transfer, sealedUrl: string): Promise<SourceServer> {
  const query = `select json_build_object('version', current_setting('server_version_num')::int / 10000, 'bytes', pg_database_size(current_database()), 'roles', (${ROLES_SQL}))`;
  return (await json(toolOutput(transfer, 'psql', callOfSource(transfer, sealedUrl, ['-XAtc', query])))) as SourceServer;
}

/** The password goes into the environment, because every user of the node can read a command line. */
function callOfSource({ key }: Transfer, sealedUrl: string, args: readonly string[]): ToolCall {
  const url = unsealUrl(key, sealedUrl);
  const env = { PGPASSWORD: decodeURIComponent(url.password), PGCONNECT_TIMEOUT: '15', PGCLIENTENCODING: 'UTF8' };
  url.password = '';
  return { args: [...args, '--no-password', `--dbname=${url}`], env };
}

async function* scriptOfFile(transfer: Transfer, open: () => AsyncIterable<Buffer>, args: readonly string[]): AsyncGenerator<Buffer> {
  const head = await headOf(open());
  if (head.startsWith('\x1f\x8b')) return yield* scriptOfFile(transfer, () => pipeline(open(), createGunzip(), () => {}), args);
  if (head.startsWith('PGDMP')) return yield* toolOutput(transfer, 'pg_restore', { args: [...args, '--file=-'], input: open() });
  assertScript(head);
  yield* open();
}

async function headOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  let head = '';
  for await (const chunk of chunks) if ((head += chunk.toString('latin1', 0, HEAD_BYTES)).length >= HEAD_BYTES) break;
  return head;
}
