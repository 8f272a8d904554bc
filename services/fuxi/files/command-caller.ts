/** Runs a command on files. Where a run can be repeated or rejected, its standard output waits in a local file until it has succeeded. */

import { closeSync, createReadStream, fstatSync, openSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { TextFormat } from '../../datasets/contract.ts';
import { FuxiError } from '../contract.ts';
import { bytesOfFiles, type Extent, type FileRows, type TreeEntry } from '../files-contract.ts';
import { bytesOf } from '../runner/command/command-streams.ts';
import type { CommandOptions } from '../runner/command/run-command.ts';
import { variablesOfFile, type WholeFile } from '../runner/input/whole-files.ts';
import type { ProgramOutcome } from '../runner/runner-services.ts';
import { readExtent } from './journal-file.ts';
import type { FileRow } from './local-files.ts';
import { isCausedByRows, RejectedRows } from './rejected-rows.ts';
import { type Caller, runUnits, type UnitsContext } from './run-units.ts';
import { TreeOutput } from './tree-output.ts';

type OnOutput = CommandOptions['onOutput'];

export interface CommandRuns {
  start(input: CommandOptions['input'], env: Record<string, string>, onOutput: OnOutput): Promise<void>;
  /** Adds the output of one run to that of the attempt. */
  emit(run: (onOutput: OnOutput) => Promise<void>): Promise<void>;
}

type Context = Pick<UnitsContext, 'assignment' | 'services' | 'log' | 'counts'> & { runs: CommandRuns };

export function tableOfFiles(files: readonly FileRow[], format: TextFormat): Buffer[] {
  const cell = (value: unknown): string => (/[",\r\n]/.test(`${value}`) ? `"${`${value}`.replaceAll('"', '""')}"` : `${value}`);
  const lines =
    format === 'json'
      ? files.map((file) => JSON.stringify(file))
      : ['name,size,path', ...files.map((file) => Object.values(file).map(cell).join())];
  return [Buffer.from(lines.map((line) => `${line}\n`).join(''))];
}

/** One run for each batch of files. */
export async function runOnBatches({ runs, ...context }: Context, fileRows: FileRows, format: TextFormat): Promise<ProgramOutcome> {
  const directory = await mkdtemp(join(context.services.scratchDirectory, 'calls-'));
  const isUsed = context.assignment.output.kind !== 'none';
  const caller: Caller = {
    async call({ files, out }) {
      const run = (onOutput: OnOutput) =>
        runs.start(tableOfFiles(files!, format), out ? { FEITIAN_OUT: out } : {}, isUsed ? onOutput : () => {});
      return { record: await recordOutput(join(directory, 'calls'), run), droppedRows: 0 };
    },
    async replay(records) {
      for (const record of records) await replayOutput(runs, record);
    },
  };
  const outcome = await runUnits({
    ...context,
    caller,
    directory,
    input: { fileRows, bounds: fileRows.bounds, bytes: bytesOfFiles(fileRows.files), setupMs: 0 },
  });
  await rm(directory, { recursive: true });
  return outcome;
}

/** One run for each file of the format `file`, with `mayFail`. */
export async function runOnEachFile(
  { runs, assignment, services, log, counts }: Context,
  files: AsyncIterable<WholeFile>,
): Promise<ProgramOutcome> {
  const { tries, delayMs } = assignment.narrowing!;
  const [rejected, trees] = [new RejectedRows(assignment, log), assignment.hasTree && new TreeOutput(assignment, services)];
  const entries: TreeEntry[][] = [];
  for await (const { path, pieces } of files) {
    const directory = await mkdtemp(join(services.scratchDirectory, 'file-'));
    await writeFile(join(directory, 'stdin'), bytesOf(pieces, counts));
    counts.recordsIn++;
    for (let left = tries; left-- > 0; ) {
      const out = trees?.open();
      const env = { ...variablesOfFile(path), ...(out && { FEITIAN_OUT: out.seen }) };
      const run = (onOutput: OnOutput) => runs.start(createReadStream(join(directory, 'stdin')), env, onOutput);
      const result = await recordOutput(join(directory, 'stdout'), run).catch((error) =>
        isCausedByRows(error) ? error : Promise.reject(error),
      );
      if (!(result instanceof FuxiError)) {
        await replayOutput(runs, result);
        if (out) entries.push(await trees!.upload(out));
        break;
      }
      if (left > 0) await systemClock.sleep(delayMs);
      else rejected.add({ name: path, error: result.reason });
    }
    await rm(directory, { recursive: true });
  }
  return { ...(await rejected.write(services)), ...(trees && { tree: entries.flat() }) };
}

async function recordOutput(path: string, run: (onOutput: OnOutput) => Promise<void>): Promise<Extent> {
  const file = openSync(path, 'a');
  try {
    const offset = fstatSync(file).size;
    await run((bytes) => writeFileSync(file, bytes));
    return { path, offset, length: fstatSync(file).size - offset };
  } finally {
    closeSync(file);
  }
}

const replayOutput = ({ emit }: CommandRuns, record: Extent): Promise<void> =>
  emit(async (onOutput) => {
    for await (const block of readExtent(record)) await onOutput(block);
  });
