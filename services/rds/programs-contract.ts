/** The programs that a node needs for databases. `infra/setup` finds or installs them. Errors of all calls: ProgramMissing. */
import type { UserIds } from '../base/run-program.ts';
import type { ProgramNeeds } from './work-contract.ts';

export interface PostgresBuild {
  /** The directory with the binaries of this build (installation) of Postgres. An example of `version` is `18.6`. */
  bin: string;
  version: string;
}

export interface DatabasePrograms {
  /** The user that runs the programs and owns the data; undefined unless this process is root. */
  runAs(): Promise<UserIds | undefined>;
  /** `preferred`: the directory of a build to use if it still meets the needs. Otherwise the newest minor version is used. */
  postgres(needs: Pick<ProgramNeeds, 'version' | 'tools' | 'newest' | 'extensions'>, preferred?: string): Promise<PostgresBuild>;
  /** `packages`: the directory for PYTHONPATH. */
  patroni(): Promise<{ python: string; packages: string }>;
  pgbouncer(needs?: Pick<ProgramNeeds, 'poolsReplication'>): Promise<string>;
}
