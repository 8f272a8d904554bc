/** Prepares a user's JavaScript module for one attempt: loads it, and calls its `map`, `reduce` or `run`, depending on the kind of input. */
import type { RecordFormat } from '../../../datasets/contract.ts';
import { allocate, copied } from '../../../datasets/core/memory.ts';
import type { InputSlice } from '../../../datasets/files/input-files.ts';
import type { Combine } from '../../core/records/combine.ts';
import type { MapProgram, ProgramContext, ReduceProgram, SourceProgram } from '../../sdk.d.ts';
import { containerEnvironment, jobVariables } from '../isolation/environment.ts';
import { becomeUser, sandboxOptionsOf } from '../isolation/sandbox.ts';
import { trustInThisProcess, variablesWithTrust } from '../isolation/trust.ts';
import type { AttemptAssignment } from '../messages.ts';
import { awaitTurn, type PreparedProgram, type RunnerServices } from '../runner-services.ts';
import { awaitLateEmits } from './await-late-emits.ts';
import { textOfValue } from './emit.ts';
import { bufferView, GroupValues } from './group-values.ts';
import { importLoader, loadModule } from './load-module.ts';
import { callRunner } from './module-work.ts';
import { runMap, runMapOfFiles, runReduce, runSource } from './run-module.ts';

/** The largest file that a module may get whole, as a share of the container's memory. Concatenating a file's blocks takes twice its size. */
const FILE_SHARE = 0.25;

export async function prepareModule(module: string, assignment: AttemptAssignment, services: RunnerServices): Promise<PreparedProgram> {
  if (assignment.caFile) trustInThisProcess(assignment.caFile);
  if (services.sandbox) {
    // In a sandbox, connect to Pangu first, because the host's certificate is unreadable once privileges are dropped.
    await Promise.all([services.pangu(), importLoader()]);
    becomeUser(services.sandbox, services, sandboxOptionsOf(assignment).hasGpu);
  }
  const program = (services.module ??= await loadModule(
    module,
    assignment.input.kind,
    { ...containerEnvironment(services), ...jobVariables(assignment), ...variablesWithTrust(assignment, services) },
    services,
  ));
  const call: PreparedProgram['run'] = (input, output, counts) => {
    const { task, instance, attempt } = assignment;
    const context: ProgramContext = {
      job: assignment.job.workflowId,
      task,
      instance,
      attempt,
      node: services.node,
      drain: () => callRunner(() => output.drain()),
    };
    // `loadModule` has checked that the program has the function for this input.
    if (input.kind === 'files' && input.format.kind === 'file')
      return runMapOfFiles(program as MapProgram, input.pieces, output, context, counts, assignment.resources.memoryMiB * FILE_SHARE);
    if (input.kind === 'files') {
      const pieces = services.history.isUsed ? inOwnMemory(input.pieces) : input.pieces;
      return runMap(program as MapProgram, pieces, input.format as RecordFormat, output, context, counts);
    }
    if (input.kind === 'shuffle') return runReduce(program as ReduceProgram, input.cursor, output, context, counts);
    return runSource(program as SourceProgram, output, context);
  };
  return {
    ...(program.combine ? { combine: program.combine === 'sum' ? 'sum' : combineOf(program.combine) } : {}),
    async run(input, output, counts) {
      await awaitTurn(assignment, services);
      await call(input, output, counts);
      await awaitLateEmits();
    },
  };
}

/** Copies input into fresh memory if the runner has run another task: a module can see a record's whole buffer, including that task's data. */
async function* inOwnMemory(pieces: AsyncIterable<InputSlice>): AsyncGenerator<InputSlice> {
  for await (const piece of pieces) {
    const length = piece.end - piece.start;
    if (length === piece.block.buffer.byteLength) yield piece;
    else yield { ...piece, block: copied(allocate(length), piece.block.subarray(piece.start, piece.end)), start: 0, end: length };
  }
}

function combineOf(combine: Exclude<MapProgram['combine'], 'sum' | undefined>): Combine {
  return (group) => {
    const value = combine(bufferView(group.key, group.keyStart, group.keyEnd), new GroupValues(group));
    return value instanceof Uint8Array ? value : Buffer.from(textOfValue(value, 'combine'));
  };
}
