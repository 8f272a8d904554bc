/**
 * Prepares a task's command for one attempt: converts its input to lines, and its output to key-value records or to plain bytes. If the next task is
 * a command that reads one-to-one, the output is *verbatim*: each line keeps all its bytes. With `stdin` or `stdout`, that side is a table.
 */
import { basename } from 'node:path';
import type { RecordFormat } from '../../datasets/contract.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import type { CommandProgram } from '../contract.ts';
import type { AttemptLog } from './attempt-log.ts';
import { bytesOf, StdoutRecordParser, stdinFromFiles, stdinFromShuffle } from './command-streams.ts';
import { programEnvironment } from './environment.ts';
import type { AttemptAssignment } from './messages.ts';
import type { AttemptOutput } from './output.ts';
import { FilesOutput } from './output-files.ts';
import { OrderedOutput } from './output-ordered.ts';
import { combineOutputs, outputPartsOf } from './output-several.ts';
import { findCommand } from './program-files.ts';
import { type CommandOptions, runCommand } from './run-command.ts';
import type { PreparedProgram, RunnerServices } from './runner-services.ts';
import { sandboxOptionsOf } from './sandbox.ts';
import { wholeFiles } from './whole-files.ts';

export function prepareCommand(
  { command, stdin, stdout }: CommandProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): PreparedProgram {
  // An image has no program directories, but their files were copied into the working directory.
  const directories = assignment.image ? { ...services.directories, package: services.workDirectory } : services.directories;
  const found = findCommand(command, directories);
  const isOneToOne = assignment.input.kind === 'shuffle' && assignment.input.from.some(({ by }) => by === 'one-to-one');
  const start = (input: CommandOptions['input'], extraEnv: Record<string, string>, onOutput: CommandOptions['onOutput']): Promise<void> => {
    const env = { ...programEnvironment(assignment, services), ...extraEnv };
    const { sandbox, forkServer, tmpDirectory, workDirectory } = services;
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
  const tableFormat = assignment.output.kind === 'none' ? undefined : stdout;
  return {
    async run(input, output, counts) {
      const tables =
        stdin || tableFormat
          ? await (await import('../functions/command-tables.ts')).CommandTables.create(assignment, services)
          : undefined;
      const runOnce = (input: CommandOptions['input'], extraEnv: Record<string, string> = {}): Promise<void> => {
        const run: RunCommand = (onOutput) => start(input, extraEnv, onOutput);
        return tableFormat ? tables!.capture(run) : writeRecords(run, output);
      };
      if (stdin) await runOnce(await tables!.standardInput(stdin, input, counts));
      else if (input.kind !== 'files' || input.format.kind !== 'file') await runOnce(standardInput(input, counts, isOneToOne));
      else
        for await (const { path, pieces } of wholeFiles(input.pieces)) {
          counts.recordsIn++;
          await runOnce(bytesOf(pieces, counts), { FEITIAN_INPUT_NAME: basename(path), FEITIAN_INPUT_PATH: path });
        }
      const outcome = tableFormat && (await tables!.deliver(tableFormat, output));
      await tables?.remove();
      return outcome;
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
