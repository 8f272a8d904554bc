import { spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { lastLines } from '../../base/run-program.ts';
import { ADMIN, type Database, RdsError } from '../contract.ts';
import type { PostgresSocket } from '../keeper/connect.ts';
import type { Home } from '../keeper/home.ts';

/** What an import or export needs of the primary's keeper. */
export interface Transfer {
  database: Pick<Database, 'name' | 'version' | 'locale' | 'diskBytes' | 'users'>;
  key: string;
  home: Pick<Home, 'sockets' | 'runAs'>;
  socket: PostgresSocket;
  /** The directory with the tools of the database's major version. */
  bin: string;
  files: { read(path: string): Readable; write(path: string): Writable };
  signal: AbortSignal;
}

export interface ToolCall {
  args: readonly string[];
  env?: Readonly<Record<string, string | undefined>>;
  input?: AsyncIterable<Buffer>;
}

const ERROR_CHARACTERS_KEPT = 4_000;
/** Overrides what the owner may have set for the database. */
const OPTIONS =
  '-c role=none -c search_path=pg_catalog -c synchronous_commit=on -c client_min_messages=error -c log_min_duration_statement=-1';

/** The environment with which a tool connects to this instance. */
export const localLogin = ({ sockets, port }: PostgresSocket, database: string): ToolCall['env'] => ({
  PGHOST: sockets,
  PGPORT: String(port),
  PGUSER: ADMIN,
  PGDATABASE: database,
  PGOPTIONS: OPTIONS,
});

/** Runs a tool of Postgres as a stage of a pipeline. Errors: TransferFailed, those of the input, the signal's reason. */
export async function* toolOutput({ bin, home, signal }: Transfer, tool: string, { args, env, input }: ToolCall): AsyncGenerator<Buffer> {
  const child = spawn(`${bin}/${tool}`, args, {
    cwd: home.sockets,
    env: { HOME: home.sockets, LC_ALL: 'C', ...env },
    signal,
    ...home.runAs,
  });
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text) => (errors = (errors + text).slice(-ERROR_CHARACTERS_KEPT)));
  child.on('error', ({ message }) => (errors += message));
  const ended = new Promise((resolve) => child.once('close', resolve));
  let inputError: unknown;
  const feeding = feed(child.stdin, input ?? []).catch((error) => {
    inputError = error;
    child.kill('SIGKILL');
  });
  try {
    yield* child.stdout;
    const code = await ended;
    if (code === 0) await feeding;
    signal.throwIfAborted();
    if (inputError) throw inputError;
    if (code !== 0) throw new RdsError('TransferFailed', lastLines(errors, 4) || `${tool} was killed`);
  } finally {
    child.kill('SIGKILL');
  }
}

/** Stops without an error if the tool stops reading, because its exit code says more. */
async function feed(stdin: Writable, input: AsyncIterable<Buffer> | Buffer[]): Promise<void> {
  stdin.on('error', () => {});
  for await (const chunk of input) if (await new Promise((written) => stdin.write(chunk, written))) return;
  stdin.end();
}
