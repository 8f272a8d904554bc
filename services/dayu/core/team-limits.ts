/** What the application of a team must not be or do, because it would reach beyond the team. */
import { type Descriptor, isPipelineRole, type Problem, type RoleDescriptor } from '../contract.ts';

/** The role `master` of an application `pangu` would be registered as `pangu-master`. `feitian` is a task queue. */
const RESERVED = /^(dayu|ecs|feitian|fuxi|kuafu|localhost|nuwa|odps|oss|ots|pangu|pipeline|rds|shennong|tubo|zhongkui)$/;
/** A restore finds its source by name or by id. */
const DATABASE_ID = /^rds-[0-9a-f]{12}$/;

export const isReservedName = (application: string): boolean => RESERVED.test(application) || DATABASE_ID.test(application);

/** @param home the team's directory in Pangu */
export function teamDescriptorProblems({ name, roles }: Descriptor, home: string): Problem[] {
  return Object.entries(roles).flatMap(([roleName, role]) => {
    const problems = Object.entries(role.ports)
      // The router would forward to whichever program has that port.
      .filter(([, port]) => port !== 0)
      .map(([port]) => ({ path: `roles.${roleName}.ports.${port}`, message: "must be 0 in a team's service; listen on $PORT" }));
    if (role.builtIn && !isPipelineHost(name, role, home))
      problems.push({ path: `roles.${roleName}.builtIn`, message: "is not allowed in a team's service" });
    return problems;
  });
}

function isPipelineHost(application: string, role: RoleDescriptor, home: string): boolean {
  const [, verb, name = '', version = '', ...more] = role.command;
  const { PIPELINE_JOB: _, PIPELINE_HOME, ...others } = role.environment;
  const isOwnCommand = verb === 'keep' && application === `pipeline-${name}` && [name, version].every((each) => /^\w[\w-]*$/.test(each));
  const hasExtras = more.length > 0 || Object.keys(others).length > 0 || role.health.command !== undefined;
  return isPipelineRole(role) && isOwnCommand && PIPELINE_HOME === home && !hasExtras;
}
