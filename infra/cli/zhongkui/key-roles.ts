import { join, resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { ensureRoleKeys, processesNeedingKeys } from '../../roles/role-keys.ts';
import { print, printJson } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { durationOption, list } from '../shared/arguments.ts';
import { clusterCreatingVerb } from '../shared/verb.ts';

/** `feitian key roles`: creates the keys and tokens for all processes of a multi-host cluster at once. */
export function registerRoles(key: Command): void {
  clusterCreatingVerb(
    key,
    'roles',
    'make the keys of all processes of a deployment, on the host with the issuer key; run again, it renews keys that are past half of their lifetime',
    'feitian key roles --nodes m1,m2 --nuwa-servers nuwa-1,nuwa-2,nuwa-3',
    'feitian key roles --nodes m1 --process services=pangu-master,fuxi-master,dayu-master,worker,shennong --out keys-to-hand-out',
  )
    .option('--nodes <ids>', 'make a key for each node, for processes that run pangu-chunk, tubo or both', list, [])
    .option('--nuwa-servers <ids>', 'make a key for each Nuwa server (default: one key for all)', list, [])
    .option('--process <name=role,…>', 'make a key for a process that runs these roles; can be repeated', together, {})
    .option(
      '--out <directory>',
      'directory for these keys and trust.json; the keys of issuer and administrator are not copied there (default: <dir>/keys)',
    )
    .option('--cluster <name>', 'cluster name for a new issuer', 'local')
    .addOption(durationOption('--ttl <time>', 'how long tokens are valid; run this command again before half of that time is over', '90d'))
    .option('--force', 'overwrite a trust.json that belongs to another cluster')
    .answer(roles);
}

interface RolesFlags extends VerbOptions {
  nodes: string[];
  nuwaServers: string[];
  process: Record<string, string[]>;
  out?: string;
  cluster: string;
  ttl: number;
  force?: boolean;
}

async function roles({ dir, json, nodes, nuwaServers, process: together, out, cluster, ttl: ttlMs, force }: RolesFlags): Promise<void> {
  const processes = processesNeedingKeys({ nodes, nuwaServers, together });
  const keys = resolve(dir, 'keys');
  const made = await ensureRoleKeys(
    { keys, ...(out === undefined ? {} : { out: resolve(out) }), cluster, processes, ttlMs, ...(force ? { force } : {}) },
    Date.now(),
  );
  if (json) return printJson(made);
  const rows = made.identities.map(({ name, roles, file }) => [name, roles.join(' '), file]);
  print(renderTable(['name', 'roles', 'FEITIAN_IDENTITY'], rows));
  if (made.madeAnew.length > 0) print(`\nnew keys, because the old ones were revoked: ${made.madeAnew.join(', ')}`);
  print(`\nFEITIAN_TRUST, for all processes: ${made.trustFile}\nkey of the administrator, only for you: ${made.adminFile}`);
  print(`keep ${join(keys, 'issuer.pem')} on this host: whoever has it can grant all rights`);
}

function together(text: string, before: Record<string, string[]>): Record<string, string[]> {
  const [name, roles, ...more] = text.split('=');
  if (!name || !roles || more.length > 0) throw new InvalidArgumentError('not <name>=<role>,<role>….');
  return { ...before, [name]: list(roles) };
}
