/** What this version of Feitian declares to an upgrade. */
import { readFileSync } from 'node:fs';
import { TABLE_FORMAT } from '../../../services/base/deletion-vectors.ts';
import type { Release } from '../../../services/hosts/upgrade-contract.ts';
import { POSTGRES_VERSION } from '../../postgres/on-host.ts';
import { TEMPORAL_VERSIONS } from '../../setup/temporal-versions.ts';

/**
 * Raise `writes` with any change that the previous release would misread or refuse. Raise `reads` one release earlier: then old and new hosts
 * understand each other during the upgrade, and there is a way back.
 */
export const DATA_FORMATS: Release['formats'] = {
  /** Rows in Postgres. A migration that only adds needs no new format. Format 2 has deletion vectors, and format 3 portable columns. */
  tables: { writes: TABLE_FORMAT, reads: TABLE_FORMAT },
  /** Its log, its snapshots, and the records that services keep in it. */
  nuwa: { writes: 1, reads: 1 },
  /** Chunks on disks. */
  pangu: { writes: 1, reads: 1 },
  /** Shuffle files and kept outputs. */
  fuxi: { writes: 1, reads: 1 },
  /** The other files in a host's directory, such as keys and `host.json`. */
  host: { writes: 1, reads: 1 },
  /** The records and tokens of compute hosts. */
  compute: { writes: 1, reads: 1 },
};

export function thisRelease(id: string): Release {
  const { engines } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
  const libc = readFileSync('/proc/self/maps', 'utf8').includes('ld-musl') ? 'musl' : 'glibc';
  return {
    id,
    platform: `${process.platform}-${process.arch}-${libc}`,
    nodeMin: engines.node.replace('>=', ''),
    formats: DATA_FORMATS,
    temporal: [...TEMPORAL_VERSIONS],
    postgresMajor: POSTGRES_VERSION,
  };
}
