/**
 * Prepares a task's command for one attempt: converts its input to lines, and its output to key-value records or to plain bytes. If the next task is
 * a command that reads one-to-one, the output is *verbatim*: each line keeps all its bytes. With `stdin` or `stdout`, that side is a table.
 */

import type { RecordFormat } from '../../../datasets/contract.ts';
import type { InputCounts, OpenInput } from '../../../datasets/files/open-input.ts';
import type { CommandProgram } from '../../contract.ts';
import type { CommandRuns } from '../../files/command-caller.ts';
import { fetchAllRows, readFileRows } from '../../files/local-files.ts';
import { TreeOutput } from '../../files/tree-output.ts';
import type { TreeEntry } from '../../files-contract.ts';
import type { AttemptLog } from '../attempt-log.ts';
import { namedTablesOf } from '../input/side-inputs.ts';
import { variablesOfFile, wholeFiles } from '../input/whole-files.ts';
import { programEnvironment } from '../isolation/environment.ts';
import { sandboxOptionsOf } from '../isolation/sandbox.ts';
import type { AttemptAssignment } from '../messages.ts';
import type { AttemptOutput } from '../output/output.ts';
import { FilesOutput } from '../output/output-files.ts';
import { OrderedOutput } from '../output/output-ordered.ts';
import { combineOutputs, outputPartsOf } from '../output/output-several.ts';
import { findCommand } from '../program-files.ts';
import { awaitTurn, type PreparedProgram, type ProgramOutcome, type RunnerServices } from '../runner-services.ts';
import { bytesOf, StdoutRecordParser, stdinFromFiles, stdinFromShuffle } from './command-streams.ts';
import { type CommandOptions, runCommand } from './run-command.ts';

/** @returns a function that runs the command once, in the attempt's sandbox and environment */
export function commandStarter(
  command: readonly string[],
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): CommandRuns['start'] {
  // An image has no program directories, but their files were copied into the working directory.
  const directories = assignment.image ? { ...services.directories, package: services.workDirectory } : services.directories;
  const found = findCommand(command, directories);
  return async (input, extraEnv, onOutput) => {
    const env = { ...programEnvironment(assignment, services), ...extraEnv };
    const { sandbox, forkServer, tmpDirectory, workDirectory } = services;
    await awaitTurn(assignment, services);
    log.clearTail();
    return runCommand({
      command: found,
      directory: workDirectory,
      env,
      input,
      onOutput,
      log,
      forkServer,
      ...(sandbox ? { sandbox: { ...sandbox, tmpDirectory, ...sandboxOptionsOf(assignment) } } : {}),
    });
  };
}

export function prepareCommand(
  { command, stdin, stdout }: CommandProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): PreparedProgram {
  const startCommand = commandStarter(command, assignment, services, log);
  const isOneToOne = assignment.input.kind === 'shuffle' && assignment.input.from.some(({ by }) => by === 'one-to-one');
  const start: CommandRuns['start'] = (input, env, onOutput) =>
    startCommand(input, env, (bytes) => {
      if (assignment.output.kind === 'none') log.writeStdout(bytes);
      return onOutput(bytes);
    });
  const tableFormat = assignment.output.kind === 'none' ? undefined : stdout;
  return {
    async run(input, output, counts) {
      const usesTables = stdin || tableFormat || namedTablesOf(assignment).length > 0;
      const tables = usesTables
        ? await (await import('../../functions/command-tables.ts')).CommandTables.create(assignment, services)
        : undefined;
      const named = await tables?.storeNamedTables(stdin ?? 'csv');
      const runs: CommandRuns = {
        start: (input, env, onOutput) => start(input, { ...named, ...env }, onOutput),
        emit: (run) => (tableFormat ? tables!.capture(run) : writeRecords(run, output)),
      };
      const fileRows = await readFileRows(assignment, services);
      const eachFile = input.kind === 'files' && input.format.kind === 'file' ? wholeFiles(input.pieces) : undefined;
      const onFiles = () => import('../../files/command-caller.ts');

      const runOnAll = async (): Promise<ProgramOutcome> => {
        const tree = assignment.hasTree && new TreeOutput(assignment, services);
        const entries: TreeEntry[][] = [];
        const runOnce = async (input: CommandOptions['input'], env = {}): Promise<void> => {
          const out = tree?.open();
          await runs.emit((onOutput) => runs.start(input, { ...env, ...(out && { FEITIAN_OUT: out.seen }) }, onOutput));
          if (out) entries.push(await tree!.upload(out));
        };
        if (fileRows) await runOnce((await onFiles()).tableOfFiles(await fetchAllRows(fileRows, services, counts), stdin!));
        else if (stdin) await runOnce(await tables!.standardInput(stdin, input, counts));
        else if (!eachFile) await runOnce(standardInput(input, counts, isOneToOne));
        else
          for await (const { path, pieces } of eachFile) {
            counts.recordsIn++;
            await runOnce(bytesOf(pieces, counts), variablesOfFile(path));
          }
        return tree ? { tree: entries.flat() } : {};
      };

      const context = { assignment, services, log, counts, runs };
      const outcome = assignment.isDivided
        ? await (await onFiles()).runOnBatches(context, fileRows!, stdin!)
        : assignment.narrowing
          ? await (await onFiles()).runOnEachFile(context, eachFile!)
          : await runOnAll();
      const delivered = tableFormat && !outcome.isSlice && (await tables!.deliver(tableFormat, output));
      await tables?.remove();
      return { ...outcome, ...delivered };
    },
  };
}

type RunCommand = (onOutput: CommandOptions['onOutput']) => Promise<void>;

async function writeRecords(run: RunCommand, output: AttemptOutput): Promise<void> {
  const files = outputPartsOf(output).filter((part) => part instanceof FilesOutput);
  const verbatim = outputPartsOf(output).filter((part) => part instanceof OrderedOutput && part.isVerbatim);
  const keyed = outputPartsOf(output).filter((part) => !(part instanceof FilesOutput || verbatim.includes(part)));
  const parsers = [verbatim, keyed]
    .filter((parts) => parts.length > 0)
    .map((parts) => new StdoutRecordParser(combineOutputs(parts), parts === verbatim));
  await run((bytes) => {
    // Published output is exactly what the command wrote.
    for (const file of files) file.raw(bytes);
    for (const records of parsers) records.feed(bytes);
    if (output.full) return output.drain();
  });
  for (const records of parsers) records.finish();
}

function standardInput(input: OpenInput, counts: InputCounts, isOneToOne: boolean): CommandOptions['input'] {
  if (input.kind === 'files') return stdinFromFiles(input.pieces, input.format as RecordFormat, counts);
  if (input.kind === 'shuffle') return stdinFromShuffle(input.cursor, counts, isOneToOne);
  return undefined;
}
