import { createHash } from 'node:crypto';
import { pipeline } from 'node:stream/promises';
import { sql } from 'drizzle-orm';
import { hasCode, ignoreCodes } from '../../../base/errors.ts';
import { newId } from '../../../base/ids.ts';
import { describeProblems } from '../../../base/problems.ts';
import { type Caller, callerMay } from '../../../kuafu/guard-contract.ts';
import { assertMay } from '../../../kuafu/server.ts';
import { pathResource } from '../../../pangu/client.ts';
import { isKeeperName, teamDirectory, teamResource } from '../../../zhongkui/owners-contract.ts';
import { DayuError, type Descriptor, ofApplication, packagePath, serviceName } from '../../contract.ts';
import { PACKAGE_BYTES_MAX } from '../../core/archive.ts';
import { parseDescriptor } from '../../core/descriptor.ts';
import { teamDescriptorProblems } from '../../core/team-limits.ts';
import { releases } from '../../tables.ts';
import type { Request } from '../context.ts';
import type { TeamsContext } from './context.ts';
import { claim, teamOwning } from './names.ts';

/** Authorizes `registerRelease`, claims a new name, and takes in a member's package. @returns the team that owns the application */
export async function admitRelease(
  context: TeamsContext,
  request: Request<'registerRelease'>,
  caller: Caller,
): Promise<string | undefined> {
  const { cluster } = context;
  const { from, digest } = request;
  const everything = `dayu://${cluster}/`;
  if (from === undefined) assertMay(caller, 'write', everything);
  else assertMay(caller, 'read', pathResource(from, cluster));
  const parsed = parseDescriptor(request.descriptor);
  if (!parsed.ok) return undefined; // `registerRelease` refuses it
  const { descriptor } = parsed;
  const { name: application } = descriptor;
  const owner = await teamOwning(context, application);
  const isOperator = callerMay(caller, 'write', everything);
  const team = owner ?? (isOperator ? undefined : caller.team);
  if (!isOperator) {
    if (isKeeperName(application)) throw new DayuError('NameTaken', 'names that begin with rds- or ecs- are reserved; choose another one');
    if (team === undefined) assertMay(caller, 'write', everything);
    else assertMay(caller, 'write', owner ? ofApplication({ application }, cluster) : teamResource(team, cluster));
  }
  if (team !== undefined && !isKeeperName(application)) {
    const problems = teamDescriptorProblems(descriptor, teamDirectory(team));
    if (problems.length > 0) throw new DayuError('InvalidDescriptor', describeProblems(problems), { details: { problems } });
  }
  await assertOwnServiceNames(context, descriptor, team);
  await claim(context, [application], team);
  if (from !== undefined) await copyPackage(context, from, digest);
  return team;
}

/** The role `b-c` of `a` and the role `c` of `a-b` would be registered under one name, and get each other's calls. */
async function assertOwnServiceNames(context: TeamsContext, { name, roles }: Descriptor, team: string | undefined): Promise<void> {
  const { application, descriptor } = releases;
  const related = await context.db
    .select({ descriptor })
    .from(releases)
    .where(sql`starts_with(${application}, ${`${name}-`}) or starts_with(${name}, ${application} || '-')`);
  for (const { descriptor: other } of related) {
    const taken = Object.keys(other.roles).map((role) => serviceName(other.name, role));
    const role = Object.keys(roles).find((each) => taken.includes(serviceName(name, each)));
    if (role !== undefined && (await teamOwning(context, other.name)) !== team)
      throw new DayuError('NameTaken', `another service is registered as ${serviceName(name, role)}; rename ${name} or its role ${role}`);
  }
}

/** Verifies the checksum even if Dayu has the package, so that knowing a checksum does not give access to another team's package. */
async function copyPackage({ pangu }: TeamsContext, from: string, digest: string): Promise<void> {
  const temporary = `${packagePath(digest)}.${newId()}`;
  async function* verified(): AsyncGenerator<Buffer> {
    const hash = createHash('sha256');
    let bytes = 0;
    for await (const piece of pangu.createReadStream(from)) {
      bytes += piece.length;
      if (bytes > PACKAGE_BYTES_MAX) throw new DayuError('BadPackage', `a package has at most ${PACKAGE_BYTES_MAX} bytes`);
      hash.update(piece);
      yield piece;
    }
    if (hash.digest('hex') !== digest) throw new DayuError('BadPackage', `${from} does not have the checksum ${digest}`);
  }
  try {
    await pipeline(verified, pangu.createWriteStream(temporary, { parents: true }));
    if (!(await pangu.stat(packagePath(digest)).catch(ignoreCodes('ENOENT')))) await pangu.rename(temporary, packagePath(digest));
  } catch (error) {
    throw hasCode(error, 'ENOENT', 'EISDIR') ? new DayuError('BadPackage', `${from} is no file in Pangu: upload the package first`) : error;
  } finally {
    await pangu.rm(temporary, { force: true, skipTrash: true });
  }
}
