import { balancerRole } from '../../services/balancer/role.ts';
import { dayuMasterRole } from '../../services/dayu/role.ts';
import { ecsBridgeRole } from '../../services/ecs/role.ts';
import { fuxiMasterRole } from '../../services/fuxi/role.ts';
import { kuafuProxyRole } from '../../services/kuafu/role.ts';
import { nuwaRole } from '../../services/nuwa/role.ts';
import { odpsRole } from '../../services/odps/role.ts';
import { ossRole } from '../../services/oss/role.ts';
import { otsRole } from '../../services/ots/role.ts';
import { panguChunkRole, panguMasterRole } from '../../services/pangu/role.ts';
import type { Role } from '../../services/roles/contract.ts';
import { routerRole } from '../../services/router/role.ts';
import { shennongRole } from '../../services/shennong/role.ts';
import { zhongkuiRole } from '../../services/zhongkui/role.ts';
import { postgresRole } from '../postgres/role.ts';
import { temporalRole } from '../temporal-server/role.ts';
import { gateRole } from './gate-role.ts';
import { pagesRole } from './pages-role.ts';
import { tuboRole } from './tubo-role.ts';
import { workerRole } from './worker-role.ts';

/** All roles, in the order in which a cluster starts them. */
const ALL = [
  nuwaRole,
  postgresRole,
  temporalRole,
  panguMasterRole,
  panguChunkRole,
  fuxiMasterRole,
  dayuMasterRole,
  tuboRole,
  workerRole,
  shennongRole,
  zhongkuiRole,
  routerRole,
  ossRole,
  otsRole,
  odpsRole,
  gateRole,
  pagesRole,
  ecsBridgeRole,
  kuafuProxyRole,
  balancerRole,
] as const satisfies readonly Role[];
export type RoleName = (typeof ALL)[number]['name'];
/** The roles whose declaration has no `load`, because they need code of a higher layer. */
export type WiredRoleName = Exclude<(typeof ALL)[number], { load: unknown }>['name'];

export const ROLES: ReadonlyMap<string, Role> = new Map(ALL.map((role) => [role.name, role]));
export const ROLE_NAMES: readonly RoleName[] = ALL.map(({ name }) => name);

export function isRoleName(name: string): name is RoleName {
  return ROLES.has(name);
}

export const roleOf = (name: RoleName): Role => ROLES.get(name)!;
