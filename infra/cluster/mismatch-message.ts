import { shellWord } from '../../services/base/shell-words.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import type { PartMismatch, PartName } from './judge-parts.ts';

interface Advice {
  title: string;
  where(layout: ClusterLayout): string;
  /** The consequence of accepting the part as it is. */
  accepting: string;
}

const ADVICE: Record<PartName, Advice> = {
  postgres: {
    title: 'The database',
    where: ({ dir }) => `${dir}/postgres, or the database of FEITIAN_DATABASE_URL`,
    accepting: 'files that are missing in this database stay on the disks; "feitian fs adopt" brings them back',
  },
  nuwa: { title: 'The data of Nuwa', where: ({ dir }) => `${dir}/nuwa`, accepting: 'missing locks, sessions and values are lost' },
  temporal: {
    title: "Temporal's database",
    where: ({ dir }) => `${dir}/temporal (first remove the existing temporal.db* files)`,
    accepting: 'jobs that are missing in it are lost; the others continue from its state',
  },
  disks: {
    title: 'The data of the chunk servers',
    where: ({ dir }) => `${dir}/nodes/<node>/pangu-chunk, or the directories of --disks`,
    accepting: 'files with missing chunks cannot be read until the right disks are back',
  },
};

/** The error of `feitian up` when the database, Nuwa, Temporal and disks do not belong together: the findings, the fix, and what `--accept` loses. */
export function mismatchMessage(mismatches: readonly PartMismatch[], layout: ClusterLayout): string {
  const parts = mismatches.map(({ part }) => part);
  return [
    'parts of this cluster do not belong together, so nothing was started and no chunk was deleted.',
    ...mismatches.map(({ part, found }) => `- ${ADVICE[part].title}: ${found}. It is in ${ADVICE[part].where(layout)}.`),
    'Put the right data back and start again. If several parts are older copies, the database may be the wrong one: it may be newer than all of them.',
    'There may be a backup: feitian restore --help',
    `To continue with the data as it is: feitian up --dir ${shellWord(layout.dir)} --accept ${parts.join(' ')}`,
    ...parts.map((part) => `- ${part}: ${ADVICE[part].accepting}`),
  ].join('\n  ');
}
