/** Collects the rows or files that an attempt goes on without, and writes its part of the table `<task>.rejected`. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { quoted } from '../../base/sql-quote.ts';
import type { Mask } from '../../secrets/core/mask.ts';
import type { AttemptOutcome } from '../batch-contract.ts';
import { attemptPath, FuxiError } from '../contract.ts';
import { REJECTED_COLUMNS, rejectedDirectory } from '../files-contract.ts';
import { withDatabase } from '../functions/attempt-database.ts';
import { declareColumns, writeTable } from '../functions/write-table.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import { FilesOutput } from '../runner/output/output-files.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { deliverBytes } from '../sql/deliver-result.ts';

const EXAMPLES_MAX = 10;
const EXAMPLE_LENGTH_MAX = 200;

export interface DescribedRow {
  /** The name of a file, or a key as text. */
  name?: string | undefined;
  /** A row of a table, as JSON. */
  row?: string;
}

interface RejectedRow extends DescribedRow {
  error: string;
}

/** Whether the rows of a call may have caused this failure. A lack of memory is left to the workflow, which grants more. */
export const isCausedByRows = (error: unknown): error is FuxiError =>
  error instanceof FuxiError && error.code === 'ProgramFailed' && !error.details.isOutOfMemory;

export class RejectedRows {
  readonly #assignment: AttemptAssignment;
  readonly #mask: Mask;
  readonly #rows: RejectedRow[] = [];

  constructor(assignment: AttemptAssignment, { mask }: AttemptLog) {
    this.#assignment = assignment;
    this.#mask = mask;
  }

  /** @param total the rows of the instance. Errors: ProgramFailed if too many are rejected. */
  add(row: RejectedRow, total = 0): void {
    const { rowsMax, share } = this.#assignment.narrowing!;
    const allowed = Math.max(rowsMax, Math.floor(share * total));
    if (this.#rows.push({ ...row, error: this.#mask.text(row.error).split('\n', 1)[0]! }) <= allowed) return;
    const what =
      row.row !== undefined
        ? `more than ${allowed} of its rows have failed`
        : `more files have failed than the ${allowed} that "mayFail" allows`;
    throw new FuxiError('ProgramFailed', `${what}, such as ${this.#examples().join('\n')}`);
  }

  async write(services: RunnerServices): Promise<Pick<AttemptOutcome, 'rejected'>> {
    if (this.#rows.length === 0) return {};
    const { job, task, instance, attempt, resources } = this.#assignment;
    const directory = await mkdtemp(join(services.scratchDirectory, 'rejected-'));
    const [lines, table] = [join(directory, 'lines'), join(directory, 'table')];
    const wellFormed = (_: string, value: unknown): unknown => (typeof value === 'string' ? String(Buffer.from(value)) : value);
    await writeFile(
      lines,
      this.#rows.map((row) => `${JSON.stringify(row, wellFormed)}\n`),
    );
    const rows = `read_ndjson(${quoted(lines)}, columns = {${REJECTED_COLUMNS.map(({ name, type }) => `${quoted(name)}: ${quoted(type)}`)}})`;
    await withDatabase(resources, directory, async (connection) =>
      writeTable(connection, rows, { columns: await declareColumns(connection, rows) }, table),
    );
    const output = new FilesOutput(
      await (await services.pangu()).open(attemptPath(rejectedDirectory(job.runId, task), instance, attempt), 'w', { parents: true }),
    );
    await deliverBytes(table, this.#rows.length, output);
    await output.close();
    await rm(directory, { recursive: true });
    return { rejected: { count: this.#rows.length, examples: this.#examples() } };
  }

  #examples(): string[] {
    const short = (text: string): string => this.#mask.text(text).slice(0, EXAMPLE_LENGTH_MAX);
    return this.#rows.slice(0, EXAMPLES_MAX).map(({ name, row, error }) => `${short(name ?? row!)}: ${short(error)}`);
  }
}
