/**
 * Prepares a task's command for one attempt: converts its input to lines, and its output to key-value records or to plain bytes. If the next task is
 * a command that reads one-to-one, the output is *verbatim*: each line keeps all its bytes.
 */
import { basename } from 'node:path';
import type { RecordFormat } from '../../datasets/contract.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import type { AttemptLog } from './attempt-log.ts';
import { bytesOf, StdoutRecordParser, stdinFromFiles, stdinFromShuffle } from './command-streams.ts';
import { programEnvironment } from './environment.ts';
import type { AttemptAssignment } from './messages.ts';
import { FilesOutput } from './output-files.ts';
import { OrderedOutput } from './output-ordered.ts';
import { combineOutputs, outputPartsOf } from './output-several.ts';
import { findCommand } from './program-files.ts';
import { type CommandOptions, runCommand } from './run-command.ts';
import type { PreparedProgram, RunnerServices } from './runner-services.ts';
import { wholeFiles } from './whole-files.ts';

export function prepareCommand(
  command: string[],
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): PreparedProgram {
  // An image has no program directories, but their files were copied into the working directory.
  const directories = assignment.image ? { ...services.directories, package: services.workDirectory } : services.directories;
  const found = findCommand(command, directories);
  const isOneToOne = assignment.input.kind === 'shuffle' && assignment.input.from.some(({ by }) => by === 'one-to-one');
  return {
    async run(input, output, counts) {
      const files = outputPartsOf(output).filter((part) => part instanceof FilesOutput);
      const verbatim = outputPartsOf(output).filter((part) => part instanceof OrderedOutput && part.isVerbatim);
      const keyed = outputPartsOf(output).filter((part) => !(part instanceof FilesOutput || verbatim.includes(part)));
      const runOnce = async (input: CommandOptions['input'], extraEnv: Record<string, string> = {}): Promise<void> => {
        const parsers = [verbatim, keyed]
          .filter((parts) => parts.length > 0)
          .map((parts) => new StdoutRecordParser(combineOutputs(parts), parts === verbatim));
        const onOutput = (bytes: Buffer): Promise<void> | void => {
          // Published output is exactly what the command wrote.
          for (const file of files) file.raw(bytes);
          for (const records of parsers) records.feed(bytes);
          if (output.full) return output.drain();
        };
        const env = { ...programEnvironment(assignment, services), ...extraEnv };
        const { sandbox, forkServer, tmpDirectory, workDirectory } = services;
        await runCommand({
          command: found,
          directory: workDirectory,
          env,
          input,
          onOutput,
          log,
          forkServer,
          ...(sandbox ? { sandbox: { ...sandbox, tmpDirectory, image: assignment.image, network: assignment.network } } : {}),
        });
        for (const records of parsers) records.finish();
      };
      if (input.kind !== 'files' || input.format.kind !== 'file') return runOnce(standardInput(input, counts, isOneToOne));
      for await (const { path, pieces } of wholeFiles(input.pieces)) {
        counts.recordsIn++;
        await runOnce(bytesOf(pieces, counts), { FEITIAN_INPUT_NAME: basename(path), FEITIAN_INPUT_PATH: path });
      }
    },
  };
}

function standardInput(input: OpenInput, counts: InputCounts, isOneToOne: boolean): CommandOptions['input'] {
  if (input.kind === 'files') return stdinFromFiles(input.pieces, input.format as RecordFormat, counts);
  if (input.kind === 'shuffle') return stdinFromShuffle(input.cursor, counts, isOneToOne);
  return undefined;
}
