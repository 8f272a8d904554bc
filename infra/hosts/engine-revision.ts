/**
 * Postgres and Temporal keep running through an upgrade that changes nothing of them, because their restart is a failover. Their roles then run
 * the copy of Feitian that has started them, with its clients of Nuwa and Kuafu.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HostFile } from '../directory/host-file.ts';
import { TEMPORAL_VERSION, UI_VERSION } from '../setup/temporal-versions.ts';
import { DATA_FORMATS } from './upgrade/release.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The code that chooses, configures and watches each engine. A folder stands for the files directly in it. */
const SOURCES: Readonly<Record<string, readonly string[]>> = {
  postgres: [
    'infra/hosts/plan.ts',
    'infra/postgres/',
    'infra/setup/database-programs.ts',
    'infra/setup/postgres-builds.ts',
    'services/postgres/core/',
    'services/rds/core/',
    'services/rds/keeper/',
  ],
  temporal: ['infra/hosts/plan.ts', 'infra/setup/temporal-server.ts', 'infra/temporal-server/'],
};

/** Changes when the process `name` must restart. Undefined for a process that is no engine, which restarts with each release. */
export function engineRevision(name: string, { variables }: Pick<HostFile, 'variables'>, root = ROOT): string | undefined {
  if (!SOURCES[name]) return undefined;
  const versions = name === 'temporal' ? [variables.FEITIAN_TEMPORAL_VERSION ?? TEMPORAL_VERSION, UI_VERSION] : [];
  const hash = createHash('sha256').update(JSON.stringify([versions, DATA_FORMATS]));
  for (const file of SOURCES[name].flatMap((path) => filesOf(root, path))) hash.update(`${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest('hex');
}

function filesOf(root: string, path: string): string[] {
  if (!path.endsWith('/')) return [path];
  const names = readdirSync(join(root, path)).filter((name) => /\.(ts|py)$/.test(name));
  return names.sort().map((name) => path + name);
}
