import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { InputFormat, SplitsFile, TableFormat } from '../../../../services/datasets/contract.ts';
import type { Cursor } from '../../../../services/datasets/core/cursor.ts';
import { formatTraits } from '../../../../services/datasets/core/formats.ts';
import type { InputSlice } from '../../../../services/datasets/files/input-files.ts';
import type { OpenInput } from '../../../../services/datasets/files/open-input.ts';
import { checkedText } from '../../../../services/datasets/files/text-pieces.ts';
import type { AttemptAssignment } from '../../../../services/fuxi/runner/messages.ts';
import type { AttemptOutput } from '../../../../services/fuxi/runner/output/output.ts';
import { FilesOutput } from '../../../../services/fuxi/runner/output/output-files.ts';
import type { RunnerServices } from '../../../../services/fuxi/runner/runner-services.ts';
import { prepareSql } from '../../../../services/fuxi/sql/prepare-sql.ts';
import { TABLE_ENGINE } from '../../../../services/odps/table-engine.ts';
import type { PanguFile } from '../../../../services/pangu/contract.ts';

export interface SqlRun {
  /** What was written to files. */
  bytes: Buffer;
  /** What was sent to another task. */
  pairs: [key: string, value: string][];
  recordsIn: number;
  recordsOut: number;
  warnings: string[];
}

export interface SqlOptions {
  input?: OpenInput;
  /** `shuffle`: the result goes to another task. `partitions`: it goes to a file for each hash of keys. `table`: it is a task's table. @default lines */
  to?: TableFormat | 'table' | 'shuffle' | 'partitions' | 'none';
  memoryMiB?: number;
  workDirectory?: string;
  /** How the job reads the files. @default the instance finds it out from its own files */
  plan?: SplitsFile;
}

/** Runs the query of one attempt in this process, without a cluster. */
export async function runSql(
  sql: string,
  { input = { kind: 'none' }, to, memoryMiB = 256, workDirectory = '/nowhere', plan }: SqlOptions = {},
): Promise<SqlRun> {
  const scratchDirectory = await mkdtemp(join(tmpdir(), 'feitian-test-sql-'));
  const written: Buffer[] = [];
  const pairs: SqlRun['pairs'] = [];
  const file = { path: '/out', write: async (bytes: Uint8Array) => void written.push(Buffer.from(bytes)), close: async () => {} };
  const format = to === 'csv' || to === 'json' || to === 'parquet' ? { format: to } : {};
  const pairsOutput = {
    full: false,
    record: (key, keyStart, keyEnd, value, valueStart, valueEnd) =>
      void pairs.push([String(Buffer.from(key.subarray(keyStart, keyEnd))), String(Buffer.from(value.subarray(valueStart, valueEnd)))]),
    close: async () => ({ bytesOut: 0, recordsOut: pairs.length }),
  } as Partial<AttemptOutput> as AttemptOutput;
  const isFiles = to !== 'shuffle' && to !== 'partitions' && to !== 'none';
  const output = !isFiles ? pairsOutput : new FilesOutput(file as unknown as PanguFile);
  const kind = isFiles ? 'files' : to === 'none' ? to : 'shuffle';
  const order = {
    job: { runId: 'run' },
    program: { sql },
    resources: { cpu: 1, memoryMiB, virtual: {} },
    instance: 0,
    input: plan && input.kind === 'files' ? { kind: 'files', format: input.format, splits: plan } : { kind: 'none' },
    output: {
      kind,
      directory: '/out',
      ...format,
      ...(to === 'table' && { format: 'parquet', isTable: true }),
      ...(to === 'partitions' ? { asIs: true } : {}),
    },
  } as unknown as AttemptAssignment;
  const counts = { bytesIn: 0, recordsIn: 0 };
  try {
    const services = { engine: TABLE_ENGINE, scratchDirectory, workDirectory, pangu: async () => ({}) } as RunnerServices;
    const program = await prepareSql({ sql }, order, services, undefined as never);
    const result = await program.run(input, output, counts);
    const { recordsOut } = await output.close();
    return { bytes: Buffer.concat(written), pairs, recordsIn: counts.recordsIn, recordsOut, warnings: result?.report?.warnings ?? [] };
  } finally {
    await rm(scratchDirectory, { recursive: true });
  }
}

/** The input of an instance that reads whole files. */
export function files(kind: 'lines' | TableFormat, ...contents: (string | Buffer)[]): OpenInput {
  return namedFiles(
    kind,
    contents.map((content, i) => [`/in/${i}.${kind}`, content]),
  );
}

export function namedFiles(
  kind: 'lines' | TableFormat,
  contents: readonly (readonly [path: string, content: string | Buffer])[],
): OpenInput {
  const format: InputFormat = { kind };
  async function* piecesOf(content: string | Buffer, path: string): AsyncGenerator<InputSlice> {
    const block = Buffer.from(content as string);
    if (block.length > 0) yield { block, start: 0, end: block.length, path, first: true };
  }
  async function* pieces(): AsyncGenerator<InputSlice> {
    for (const [path, content] of contents) {
      const found = piecesOf(content, path);
      yield* formatTraits(format).text ? checkedText(found, { isLines: kind === 'lines' }) : found;
    }
  }
  return { kind: 'files', format, pieces: pieces() };
}

export function shuffled(...pairs: [key: string, value: string][]): OpenInput {
  let at = -1;
  const cursor = { keyStart: 0, valueStart: 0, next: () => ++at < pairs.length } as Cursor;
  const bytes = (i: 0 | 1): Buffer => Buffer.from(pairs[at]![i]);
  Object.defineProperties(cursor, {
    key: { get: () => bytes(0) },
    keyEnd: { get: () => bytes(0).length },
    value: { get: () => bytes(1) },
    valueEnd: { get: () => bytes(1).length },
  });
  return { kind: 'shuffle', cursor };
}
