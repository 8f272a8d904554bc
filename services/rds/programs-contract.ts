/** The programs that a node needs for databases. `infra/setup` finds or installs them. Errors of all calls: ProgramMissing. */
import type { UserIds } from '../base/run-program.ts';
import type { Needs } from './work-contract.ts';

export interface PostgresBuild {
  /** The directory of its programs. */
  bin: string;
  /** Such as `18.6`. */
  version: string;
}

export interface DatabasePrograms {
  /** Set if we are root: the user that runs the programs and owns the data. */
  runAs(): Promise<UserIds | undefined>;
  /** `preferred`: the directory of a build, which is taken if it still meets the needs. Otherwise the newest minor version. */
  postgres(needs: Pick<Needs, 'version' | 'tools' | 'newest' | 'extensions'>, preferred?: string): Promise<PostgresBuild>;
  /** `packages`: the directory for PYTHONPATH. */
  patroni(): Promise<{ python: string; packages: string }>;
  pgbouncer(needs?: Pick<Needs, 'poolsReplication'>): Promise<string>;
}
