/** `agent.json`: the processes that the next agent adopts, and the progress that `init` and `join` show. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../services/base/errors.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import type { StartedProcess } from '../supervisor/process-records.ts';

/** A process that has ended and is not ready again, or whose replacement has. */
export interface EndedProcess {
  role: string;
  restarts: number;
  log: string;
}

export interface AgentRecord {
  pid: number;
  problems: string[];
  ended?: EndedProcess[];
  /** `revision` changes with whatever needs a restart of the process. */
  processes: (StartedProcess & { revision: string | undefined })[];
}

/** The exit code of an agent whose host was removed from the cluster. Nothing starts it again. */
export const REMOVED_EXIT_CODE = 3;

export const agentLockOf = (dir: string): string => join(dir, 'agent.lock');

export const readAgentRecord = (dir: string): AgentRecord | undefined =>
  tryOr(() => JSON.parse(readFileSync(join(dir, 'agent.json'), 'utf8')), undefined);

export const writeAgentRecord = (dir: string, record: AgentRecord): void =>
  writePrivateFile(join(dir, 'agent.json'), JSON.stringify(record));

/** Held by the agent's parent, and so also while the agent restarts. */
export const keeperLockOf = (dir: string): string => join(dir, 'keeper.lock');
