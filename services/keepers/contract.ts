/** What RDS and ECS share. A *resource* is a database or a guest; a *keeper* is the process that runs it on one node. */
import { z } from 'zod';
import type { Logger } from '../base/log.ts';

export const resourceName = () =>
  z.string().regex(/^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$/, 'must be 1 to 30 lower-case letters, digits and "-", and begin with a letter');

/** The name under which a keeper is registered. */
export const keeperName = (id: string, node: string): string => `${id}.${node}`;

/**
 * Whether a registered process is one that Dayu runs as a user's service. An upgrade does not replace those, and they open no SQL table. The names
 * are those that earlier releases register too.
 */
export const outlivesUpgrade = (role: unknown): boolean => role === 'rds-keeper' || role === 'ecs-keeper' || role === 'pipeline';

/** A change to a resource's record. Null removes a field. */
export type RecordChange<Fields> = { [Field in keyof Fields]?: Fields[Field] | null };

/** The schema of a workflow's input document. */
export type DocumentSchema<Document> = z.ZodType<Document>;

/** Answer of the workflow query `progress`. It also has the resource's name, as `database` or `machine`. */
export interface KeeperProgress {
  phase: 'running' | 'done' | 'failed' | 'cancelled';
  /** Descriptions of the steps so far. The last one is in progress. */
  steps: string[];
  startedAtMs: number;
  finishedAtMs?: number;
}

export interface KeeperStart {
  name: string;
  id: string;
  /** The environment variables set by Dayu. */
  env: NodeJS.ProcessEnv;
  /** Logs an output line of the supervised program. Must not block on the disk. */
  write(line: string): void;
  log: Logger;
}
