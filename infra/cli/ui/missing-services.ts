/** Services that should run on a node whose agent knows nothing of them: after a restore, or after the node has lost its disk. */

import { resolve } from 'node:path';
import { shellWords } from '../../../services/base/shell-words.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import type { Membership } from './cluster.ts';
import { AGENT_TIMEOUT_MS, askAgents, dayuMasterOf } from './dayu.ts';

/** @returns one line for each service, with the command that starts it */
export const describeMissingServices = async (member: Membership, dir: string): Promise<string[]> =>
  (await findMissingServices(member, dir)).map(({ problem, advice }) => `${problem}; ${advice}`);

export async function findMissingServices(member: Membership, dir: string): Promise<{ problem: string; advice: string }[]> {
  const limit = { timeoutMs: AGENT_TIMEOUT_MS };
  const { applications } = await dayuMasterOf(member).applications({}, limit);
  const wanted = (applications as Application[]).filter(({ stopped, rollout }) => !stopped && rollout?.state !== 'running');
  if (wanted.length === 0) return [];
  const { found } = await askAgents(member, async (agent, node) => [{ node, known: (await agent.instances({}, limit)).applications }]);
  return wanted.flatMap((each) => {
    const { application, placements } = each;
    const nodes = placements.map(({ node }) => node);
    const missing = found.filter(({ node, known }) => nodes.includes(node) && known && !known.includes(application));
    if (missing.length === 0) return [];
    return { problem: `${application} does not run on ${missing.map(({ node }) => node).join(', ')}`, advice: adviceFor(each, dir) };
  });
}

/** With `--dir`, because the original of a restored cluster may be the one that a command finds. */
function adviceFor({ application, placements, releases }: Application, dir: string): string {
  const [program, , name] = Object.values(releases[0]!.descriptor.roles).find(({ builtIn }) => builtIn)?.command ?? [];
  if (program === 'ecs') return `it is a machine; to start it: feitian ecs start ${name} --dir ${shellWords([resolve(dir)])}`;
  if (program !== undefined) return 'it is a database, and its files are not there; see "When all instances are lost" in docs/databases.md';
  const isMixed = placements.some(({ version }) => version !== placements[0]!.version);
  return `to start it: feitian dayu ${isMixed ? `deploy ${application} VERSION` : `start ${application}`} --wait --dir ${shellWords([resolve(dir)])}`;
}
