import { succeeds } from '../../services/base/errors.ts';
import { runProgram, type UserIds } from '../../services/base/run-program.ts';
import { ClusterError } from '../errors.ts';

export type { UserIds };

const USER = 'postgres';

/**
 * The user to run Postgres as; undefined for the current user. Postgres refuses to run as root, so root uses the user `postgres`, which is created if
 * missing. Errors: NoPostgres.
 */
export async function postgresUser(): Promise<UserIds | undefined> {
  if (process.getuid!() !== 0) return undefined;
  return (await lookUp()) ?? (await create());
}

async function lookUp(): Promise<UserIds | undefined> {
  try {
    const [uid, gid] = await Promise.all(['-u', '-g'].map((flag) => runProgram('id', [flag, USER], { timeoutMs: 10_000 })));
    return { uid: Number(uid!.stdout), gid: Number(gid!.stdout) };
  } catch {
    return undefined;
  }
}

async function create(): Promise<UserIds> {
  try {
    await runProgram('useradd', ['--system', '--user-group', '--no-create-home', '--shell', '/usr/sbin/nologin', USER], {
      timeoutMs: 10_000,
    });
  } catch (cause) {
    // Another start may have created the user at the same time.
    const found = await lookUp();
    if (found) return found;
    const why = `Postgres can't run as root, and the user ${USER} could not be created (${(cause as Error).message})`;
    throw new ClusterError('NoPostgres', `${why}. Create that user, run as a user other than root, or set FEITIAN_DATABASE_URL.`, {
      cause,
    });
  }
  const made = await lookUp();
  if (!made) throw new ClusterError('NoPostgres', `the user ${USER} was created but cannot be found`);
  return made;
}

/** Whether the user can enter `directory`. That needs permissions on every directory above it. */
export async function canEnter(directory: string, user: UserIds): Promise<boolean> {
  return succeeds(runProgram('/bin/sh', ['-c', 'cd -- "$1"', 'sh', directory], { timeoutMs: 10_000, cwd: '/', ...user }));
}
