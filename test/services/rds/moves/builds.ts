/** For the versions 17 and 18, a build of Postgres with an older ICU than the newest build has. */
import { createHash } from 'node:crypto';
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { databasePrograms } from '../../../../infra/setup/database-programs.ts';
import { installOnce, runInstaller } from '../../../../infra/setup/install-once.ts';
import { postgresPrograms } from '../../../../infra/setup/postgres.ts';

/** conda-forge has built it with ICU 75. Its builds of version 16 have no ICU. */
const OLD_RELEASE = '17.0';

export const newestBuild = async (version: number): Promise<string> =>
  (await databasePrograms('this machine').postgres({ version, tools: true })).bin;

export async function olderBuild(version: number): Promise<string> {
  if (version > 17) return await broughtWithTools(version);
  const create = [
    'micromamba',
    'create',
    '--yes',
    '--quiet',
    '--override-channels',
    '--channel',
    'conda-forge',
    `postgresql=${OLD_RELEASE}`,
  ];
  return join(
    await installOnce(`test-postgres-${OLD_RELEASE}`, async (prefix) => void (await runInstaller([...create, '--prefix', prefix]))),
    'bin',
  );
}

/** The server that Feitian brings has ICU 60. The tools that it lacks come from the newest build. */
async function broughtWithTools(version: number): Promise<string> {
  const [brought, newest] = [dirname((await postgresPrograms()).postgres), await newestBuild(version)];
  const name = `test-postgres-${createHash('sha256')
    .update(brought + newest)
    .digest('hex')
    .slice(0, 12)}`;
  return await installOnce(name, async (bin) => {
    await mkdir(bin, { mode: 0o755 });
    const own = await readdir(brought);
    for (const program of await readdir(newest)) await symlink(join(own.includes(program) ? brought : newest, program), join(bin, program));
  });
}
