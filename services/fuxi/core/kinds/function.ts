import type { FunctionProgram } from '../../contract.ts';
import type { ProgramKind } from './program-kind.ts';

export const FUNCTION: ProgramKind<FunctionProgram> = {
  describe: (program) => program.function,
  readsTables: () => true,
  givenFile: ({ recovers }) => recovers,
  hasCursor: ({ hasCursor }) => hasCursor === true,
  writesTable: () => true,
};
