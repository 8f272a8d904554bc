/** Writes each side input (extra files that every instance reads in full) to the program's working directory, as one file named after it. */

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../../base/errors.ts';
import type { RecordFormat } from '../../../datasets/contract.ts';
import { TABLE_FORMATS, type TableFormat } from '../../../datasets/contract.ts';
import type { InputSlice } from '../../../datasets/files/input-files.ts';
import { FuxiError, type SideInputs } from '../../contract.ts';
import { bytesOf, stdinFromFiles } from '../command/command-streams.ts';
import { storageFailure } from '../failures.ts';
import type { AttemptAssignment } from '../messages.ts';
import type { RunnerServices } from '../runner-services.ts';

export async function storeSideInputs(sideInputs: SideInputs, services: RunnerServices): Promise<void> {
  for (const [name, input] of Object.entries(sideInputs)) {
    if (isNamedTable(input)) continue;
    const path = join(services.workDirectory, name);
    const pieces = await readSideInput(input, services);
    const counts = { bytesIn: 0, recordsIn: 0 };
    const bytes = input.format.kind === 'file' ? bytesOf(pieces, counts) : stdinFromFiles(pieces, input.format as RecordFormat, counts);
    try {
      await using file = await open(path, 'wx');

      for await (const block of bytes) await file.writeFile(block);
    } catch (error) {
      if (hasCode(error, 'EEXIST'))
        throw new FuxiError('InvalidJob', `the side input "${name}" has the name of a file of the task; rename one of them`, {
          cause: error,
        });
      throw storageFailure(error, `store the side input "${name}" on this host`);
    }
  }
}

export async function readSideInput({ format, splits }: SideInputs[string], services: RunnerServices): Promise<AsyncGenerator<InputSlice>> {
  return (await services.fileInput(format)).pieces(splits, 0);
}

const isNamedTable = ({ format }: SideInputs[string]): boolean => TABLE_FORMATS.includes(format.kind as TableFormat);

/** The tables among the `inputs` of a function or command, which are planned as side inputs. */
export const namedTablesOf = ({ sideInputs = {} }: AttemptAssignment): [string, SideInputs[string]][] =>
  Object.entries(sideInputs).filter(([, input]) => isNamedTable(input));
