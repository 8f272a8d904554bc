import type { Span } from '../archive/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import type { OpenDatabase } from '../base/database.ts';

export interface PastRequest {
  readonly store: BackupStore;
  readonly span: Span;
  readonly moment: number | 'latest';
  /** A superuser, and the database to open. */
  readonly user: string;
  readonly database: string;
  readonly signal: AbortSignal;
}

/** What a front needs of the machine and the installation that it runs in. `infra/roles/ots.ts` provides it. */
export interface Machine {
  /** Where the cluster's own database is archived, if it is. */
  ownArchive(): { directory: string; keepMs: number } | undefined;
  /**
   * Replays an archive in a Postgres that only this process can reach. Closing it removes its files, and so does a failure. Errors: those of the archive,
   * ProgramMissing, the reason of the signal.
   */
  openPast(request: PastRequest): Promise<OpenDatabase>;
  /** Brings the schema `ots` of a database of RDS up to date. @returns false if it has none, and may not get one */
  migrate(url: string, options: { mayCreate: boolean }): Promise<boolean>;
}
