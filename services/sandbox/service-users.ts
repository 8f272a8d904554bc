/**
 * The user ids of a node's applications. Their processes and volumes outlive Tubo, so each keeps its id, and no id is used twice. A node picks a random
 * block of ids, and claims it by a link to its directory, because a host may have several nodes.
 */
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, readlink, realpath, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../base/errno.ts';
import { replaceFile } from '../base/replace-file.ts';
import type { IdRange } from './contract.ts';

/** Above the ids that systemd gives to containers, and those of ECS guests and Temporal; below systemd's next range, at 0x7ffe0000. */
export const SERVICE_USERS: IdRange = { first: 0x7200_0000, count: 0x0d00_0000 };
const IDS_PER_NODE = 16_384;

export interface ServiceUsers {
  /** No application gets the first id. */
  range: IdRange;
  uidOf(application: string): Promise<number>;
}

export async function openServiceUsers(directory: string, claims = '/run/feitian-users'): Promise<ServiceUsers> {
  const file = join(await realpath(directory), 'users.json');
  const stored = await readFile(file, 'utf8').catch(ignoreErrno('ENOENT'));
  let { first = randomBlock(), applications = [] }: { first?: number; applications?: string[] } = JSON.parse(stored ?? '{}');
  await mkdir(claims, { recursive: true });
  while (!(await claim(join(claims, `${first}.services`), file))) first = randomBlock();
  const save = async (names: string[]): Promise<void> => {
    await replaceFile(file, JSON.stringify({ first, applications: names }));
    applications = names;
  };
  await save(applications);

  async function assign(application: string): Promise<number> {
    if (!applications.includes(application)) {
      if (applications.length === IDS_PER_NODE - 1) throw new Error(`this node has used all its ${applications.length} users for services`);
      await save([...applications, application]);
    }
    return first + 1 + applications.indexOf(application);
  }
  let last: Promise<unknown> = Promise.resolve();
  return {
    range: { first, count: IDS_PER_NODE },
    uidOf(application) {
      const assigned = last.then(() => assign(application));
      last = assigned.catch(() => {});
      return assigned;
    },
  };
}

const randomBlock = (): number => SERVICE_USERS.first + randomInt(SERVICE_USERS.count / IDS_PER_NODE) * IDS_PER_NODE;

async function claim(link: string, file: string): Promise<boolean> {
  if (!existsSync(link)) await rm(link, { force: true }); // its node was deleted or moved
  await symlink(file, link).catch(ignoreErrno('EEXIST'));
  return (await readlink(link)) === file;
}
