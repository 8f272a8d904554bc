/** Converts tables for a command with `stdin` or `stdout`. Both pass through local files, so DuckDB holds no memory while the command runs. */

import { closeSync, createReadStream, openSync, writeFileSync } from 'node:fs';
import { chmod, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../base/errors.ts';
import { quoted } from '../../base/sql-quote.ts';
import type { TableColumn, TextFormat } from '../../datasets/contract.ts';
import { openTable } from '../../datasets/duckdb/source-tables.ts';
import { writableRows } from '../../datasets/duckdb/writable-rows.ts';
import type { InputSlice } from '../../datasets/files/input-files.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { checkedText } from '../../datasets/files/text-pieces.ts';
import { inferTable } from '../../datasets/schema/infer-table.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import { FuxiError, type OneOutput, outputsOf } from '../contract.ts';
import { inputVariableOf, seenTaskPath, taskPath } from '../files/local-files.ts';
import { namedTablesOf } from '../runner/input/side-inputs.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import type { ProgramOutcome, RunnerServices } from '../runner/runner-services.ts';
import { deliverResult } from '../sql/deliver-result.ts';
import { runQuery } from '../sql/run-query.ts';
import { withDatabase } from './attempt-database.ts';
import { localTableFile } from './deliver-segments.ts';
import { ALL_COLUMNS, fillInputView, sideSources, type TableSource } from './open-input-table.ts';
import { planTableInput } from './planned-input.ts';
import { declareColumns } from './write-table.ts';

const OUTPUT_NAME = 'the output of the command';

export class CommandTables {
  readonly #assignment: AttemptAssignment;
  readonly #services: RunnerServices;
  readonly #directory: string;
  /** The output of each run of the command. With the format `file`, it runs once for each input file. */
  readonly #outputFiles: string[] = [];

  private constructor(assignment: AttemptAssignment, services: RunnerServices, directory: string) {
    this.#assignment = assignment;
    this.#services = services;
    this.#directory = directory;
  }

  static async create(assignment: AttemptAssignment, services: RunnerServices): Promise<CommandTables> {
    return new CommandTables(assignment, services, await mkdtemp(join(services.scratchDirectory, 'command-')));
  }

  /** @returns undefined if the input has no columns, and so no header either */
  async standardInput(format: TextFormat, open: OpenInput, counts: InputCounts): Promise<AsyncIterable<Uint8Array> | undefined> {
    const { input, instance } = this.#assignment;
    const planned = await planTableInput(input, instance, this.#services);
    if (open.kind === 'none') return undefined;
    const path = join(this.#directory, 'stdin');
    return (await this.#store({ open, planned }, format, counts, path)) ? createReadStream(path, { highWaterMark: 1 << 20 }) : undefined;
  }

  /** @returns the variables with their paths */
  async storeNamedTables(format: TextFormat): Promise<Record<string, string>> {
    const variables: Record<string, string> = {};
    for (const source of await sideSources(namedTablesOf(this.#assignment), this.#services)) {
      const name = `${source.name}.${format}`;
      const path = join(this.#directory, name);
      if (!(await this.#store(source, format, { bytesIn: 0, recordsIn: 0 }, path))) writeFileSync(path, '');
      await chmod(path, 0o444);
      await rename(path, taskPath(this.#services, 'tables', name));
      variables[inputVariableOf(source.name)] = seenTaskPath(this.#assignment, this.#services, 'tables', name);
    }
    return variables;
  }

  #store({ open, planned }: Omit<TableSource, 'name'>, format: TextFormat, counts: InputCounts, path: string): Promise<boolean> {
    return withDatabase(this.#assignment.resources, this.#directory, async (connection) => {
      if (!(await fillInputView(connection, { open, planned }, counts, this.#directory))) return false;
      const input = await writableRows(connection, 'input', format);
      const [[rows] = []] = await runQuery(connection, `copy (from ${input}) to ${quoted(path)} (format ${format})`);
      counts.recordsIn = Number(rows);
      return true;
    });
  }

  /** Stores what `run` passes to its argument as the output of one run. */
  async capture(run: (onOutput: (bytes: Buffer) => void) => Promise<void>): Promise<void> {
    const path = join(this.#directory, `stdout-${this.#outputFiles.length}`);
    this.#outputFiles.push(path);
    const file = openSync(path, 'wx');
    try {
      await run((bytes) => writeFileSync(file, bytes));
    } finally {
      closeSync(file);
    }
  }

  /** Reads the captured output as a table, and delivers it. */
  async deliver(format: TextFormat, output: AttemptOutput): Promise<ProgramOutcome | undefined> {
    try {
      return await this.#deliver(format, output);
    } catch (error) {
      if (!hasCode(error, 'InputCorrupt')) throw error;
      throw new FuxiError('ProgramFailed', `the command did not print valid ${format.toUpperCase()}: ${error.reason}`, { cause: error });
    }
  }

  async #deliver(format: TextFormat, output: AttemptOutput): Promise<ProgramOutcome | undefined> {
    const stored = (await Promise.all(this.#outputFiles.map(localTableFile))).filter(({ size }) => size > 0);
    const files = stored.map((file, i) => asText(file, stored.length > 1 ? `${OUTPUT_NAME}, run ${i + 1}` : OUTPUT_NAME));
    if (files.length === 0) return { hasNoFiles: true };
    const table = await inferTable(files, format, new Set(), format === 'csv' ? { header: true, delimiter: ',', keepTotals: true } : {});
    if (table.columns.length === 0) return { hasNoFiles: true };
    const outputs = outputsOf<OneOutput>(this.#assignment.output);
    await withDatabase(this.#assignment.resources, this.#directory, async (connection) => {
      const plan = { files: files.map(({ path }) => path), table, instances: [[]] };
      const open = { kind: 'files', format: { kind: format }, pieces: slicesOf(files) } as const;
      const rows = await openTable(connection, 'output', open, plan, ALL_COLUMNS, this.#directory);
      const counts = { bytesIn: 0, recordsIn: 0 };
      await rows!.fill(counts);
      const columns = (await declareColumns(connection, 'output')).map((column, i) => ({
        ...column,
        ...alternativeType(table.columns[i]!),
      }));
      const shape = { columns, rowBytes: counts.recordsIn && counts.bytesIn / counts.recordsIn };
      await deliverResult(connection, 'from output', outputs, join(this.#directory, 'result'), output, shape);
    });
    return undefined;
  }

  remove(): Promise<void> {
    return rm(this.#directory, { recursive: true });
  }
}

/** Each instance infers its own types. `also` lets a column be text if another instance printed `007` or `1.10`, and still be a number in SQL. */
function alternativeType({ type, also, alsoWritten }: TableColumn): { also?: string } {
  if (type === 'VARCHAR') return also && !alsoWritten ? { also } : {};
  return /^(BIGINT|HUGEINT|DOUBLE|DATE)$/.test(type) ? { also: type } : {};
}

/** Names a file for messages, checks its text, and drops its byte-order mark. */
function asText(file: TableFile, path: string): TableFile {
  async function* read(start: number, length: number): AsyncGenerator<Uint8Array> {
    if (start > 0) return yield* file.read(start, length);
    // The caller stops when it has enough. A range could end inside a character.
    for await (const { block, start: from, end } of checkedText(slicesOf([{ ...file, path }]), { isPrinted: true }))
      yield block.subarray(from, end);
  }
  return { ...file, path, read };
}

async function* slicesOf(files: readonly TableFile[]): AsyncGenerator<InputSlice> {
  for (const { path, size, read } of files) {
    let first = true;
    for await (const block of read(0, size)) {
      yield { block, start: 0, end: block.length, path, first };
      first = false;
    }
  }
}
