import type { Span } from '../archive/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import type { OpenDatabase } from '../base/database.ts';

/** For a table restore: `span` is a base backup in `store` with the WAL after it. */
export interface OpenReplayRequest {
  readonly store: BackupStore;
  readonly span: Span;
  readonly targetTime: number | 'latest';
  /** A superuser, and the database to open. */
  readonly user: string;
  readonly database: string;
  readonly signal: AbortSignal;
}

/** What an OTS frontend needs from its host and the Feitian installation. `infra/roles/ots.ts` implements it. */
export interface OtsHost {
  /** Where the cluster's own database is archived, if it is, and the retention period. */
  ownArchive(): { directory: string; keepMs: number } | undefined;
  /** Replays an archive in a private Postgres, which is removed on close or failure. Errors: the archive's, ProgramMissing, the signal's reason. */
  openReplay(request: OpenReplayRequest): Promise<OpenDatabase>;
  /** Migrates the schema `ots` in an RDS database. @returns false if the schema is missing and `mayCreate` is false */
  migrate(url: string, options: { mayCreate: boolean }): Promise<boolean>;
}
