/**
 * A database has only its present state. An output is *live* if it follows that state: each run brings it up to date, from a database or from
 * another live output. A mirror's copy is live, and so is a table that a job rebuilds from it. Appended rows and the output of one period are not,
 * because later runs leave them as they are.
 */
import type { Output, Run, WriteMode } from '../contract.ts';
import { outputName } from './locations.ts';
import { datesSharing } from './output-dates.ts';

interface Write extends Pick<Run, 'date' | 'period'> {
  output: Output;
  mode?: WriteMode | null | undefined;
}

/** Whether the runs of later periods change the rows of this write. */
export const isRewritten = (write: Write): boolean =>
  write.mode !== 'append' && datesSharing(outputName(write.output), write) !== undefined;
