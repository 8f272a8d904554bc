import type { InputFormat, SplitsFile } from '../../datasets/contract.ts';
import type { FileInput } from '../../datasets/files/input-files.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { AttemptOutcome } from '../batch-contract.ts';
import type { Combine } from '../core/records/combine.ts';
import type { TableEngine } from '../engine-contract.ts';
import type { Rest, TreeEntry } from '../files-contract.ts';
import type { RunningFunction } from '../functions/prepare-function.ts';
import type { ReportedTable } from '../progress-contract.ts';
import type { WaitCause } from '../wait-contract.ts';
import type { ForkServer } from './command/fork-server.ts';
import type { AttemptAssignment, Question, RunnerSandbox } from './messages.ts';
import type { RunnerHistory } from './module/history.ts';
import type { LoadedProgram } from './module/load-module.ts';
import type { AttemptOutput } from './output/output.ts';
import type { ProgramDirectories } from './program-files.ts';

/** What a runner (the process of a container) reuses for all its attempts. */
export interface RunnerServices {
  history: RunnerHistory;
  /** A fork server, which starts commands faster than Node. @default Node spawns them directly */
  forkServer?: ForkServer;
  /** The program of the task, once it is loaded. */
  module?: LoadedProgram;
  /** The process that calls the task's function, once it has started. */
  function?: RunningFunction;
  /** The splits of the task's table inputs, by their path. */
  splits?: Map<string, SplitsFile>;
  /** The runner's link to Tubo. `isStopping`: the program may have got SIGTERM. */
  control?: {
    isStopping: boolean;
    leave(rest: Rest): void;
    reportTables(tables: ReportedTable[]): void;
    reportWait(cause: WaitCause | undefined): void;
    ask(question: Question): Promise<void>;
  };
  /** Runs before Tubo stops the attempt. */
  onStop?: (() => Promise<void>) | undefined;
  engine: TableEngine;
  node: string;
  workDirectory: string;
  scratchDirectory: string;
  /** `TMPDIR` for programs. */
  tmpDirectory: string;
  /** Another path of that directory (tubo/short-tmp.ts). */
  shortTmpDirectory?: string | undefined;
  directories: ProgramDirectories;
  /** Set if programs run in a sandbox. */
  sandbox?: RunnerSandbox;
  /** Directories outside Pangu whose files jobs may use. */
  sharedDirectories: readonly string[];
  /** Connects on the first call, because an attempt without input and output does not need Pangu. */
  pangu(): Promise<PanguClient>;
  fileInput(format: InputFormat): Promise<FileInput>;
}

export const hasRate = ({ callIntervalsMs = {} }: AttemptAssignment): boolean => Object.keys(callIntervalsMs).length > 0;

/** Call it right before each call of the user's program. */
export async function awaitTurn(assignment: AttemptAssignment, { control }: RunnerServices): Promise<void> {
  if (hasRate(assignment)) await control?.ask('turn');
}

/** A program that is ready to run. Problems with the program are reported before any input is read or any output is created. */
export interface PreparedProgram {
  combine?: 'sum' | Combine;
  run(input: OpenInput, output: AttemptOutput, counts: InputCounts): Promise<ProgramOutcome | undefined> | Promise<void>;
}

export interface ProgramOutcome extends AttemptOutcome {
  /** The files that it has uploaded, if the task has a tree. */
  tree?: TreeEntry[];
  /** The number of rows and their size, if they did not pass through the output. */
  recordsOut?: number;
  bytesOut?: number;
}
