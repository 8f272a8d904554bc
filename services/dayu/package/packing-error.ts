import { describeProblems } from '../../base/problems.ts';
import { DayuError, type Problem } from '../contract.ts';

/** The error for a directory that cannot be packed. */
export function packingError(code: 'InvalidDescriptor' | 'BadPackage', where: string, problems: Problem[], cause?: unknown): DayuError {
  return new DayuError(code, `${where}: ${describeProblems(problems)}`, { details: { problems }, cause });
}
