/**
 * Finds unused uids for sandboxes. Tubo kills all processes of such a user, so nothing else on the host may use the same ids, as uids or gids.
 *
 * The free ranges are taken from systemd's "Users, Groups, UIDs and GIDs on systemd Systems". They are still checked, because a directory service or
 * an administrator can assign any id.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import type { IdRange } from '../../sandbox/contract.ts';

/** Above the 16-bit ids, and below 100,000, where `useradd` starts to assign subordinate id ranges. */
const FREE: IdRange = { first: 65_536, count: 34_304 };
/** The fallback for a Tubo in a container that has only 16-bit ids. */
const FREE_16_BITS: IdRange = { first: 60_928, count: 256 };
/** systemd assigns these ids to services with `DynamicUser`. */
const SYSTEMD_DYNAMIC: IdRange = { first: 61_184, count: 4_096 };

/** The first id of each range of `count` ids that sandboxes could use, in order of preference. `areUsed` tells whether a range is free. */
export async function possibleUsers(count: number): Promise<number[]> {
  const mapped = await Promise.all(['uid_map', 'gid_map'].map(mappedIds));
  const ranges = existsSync('/run/systemd/system') ? [FREE, FREE_16_BITS] : [FREE, FREE_16_BITS, SYSTEMD_DYNAMIC];
  return ranges
    .flatMap((range) => Array.from({ length: Math.floor(range.count / count) }, (_, i) => range.first + i * count))
    .filter((first) => mapped.every((ids) => ids.some((range) => first >= range.first && first + count <= range.first + range.count)));
}

/** The ids that are mapped in this user namespace. Each line has the first id inside, the first id outside, and a count. */
async function mappedIds(map: string): Promise<IdRange[]> {
  const text = await readFile(`/proc/self/${map}`, 'utf8').catch(() => `0 0 ${2 ** 32}`); // a system without user namespaces
  return text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/).map(Number))
    .map(([first, , count]) => ({ first: first!, count: count! }));
}

/** Whether any id in the range belongs to an account, a running process or a subordinate id range. */
export async function areUsed(range: IdRange): Promise<boolean> {
  const found = await Promise.all([namedIds('passwd', range), namedIds('group', range), idsOfProcesses()]);
  if (found.flat().some((id) => id >= range.first && id < range.first + range.count)) return true;
  const subordinate = (await Promise.all(['/etc/subuid', '/etc/subgid'].map(subordinateRanges))).flat();
  return subordinate.some(({ first, count }) => first < range.first + range.count && first + count > range.first);
}

/** Returns the ids that have an account, including those in directory services such as LDAP. Each entry is `name:password:id:…`. */
async function namedIds(database: 'passwd' | 'group', { first, count }: IdRange): Promise<number[]> {
  const ids = Array.from({ length: count }, (_, i) => `${first + i}`);
  const entries = await promisify(execFile)('getent', [database, ...ids], { timeout: LOOKUP_MS_MAX }).then(
    ({ stdout }) => stdout,
    (error: { code?: unknown; stdout?: string }) => {
      if (error.code === NOT_ALL_FOUND) return error.stdout ?? '';
      if (error.code === 'ENOENT') return readFile(`/etc/${database}`, 'utf8'); // a system without directory services
      throw new Error(`--sandbox could not find out which user ids are free: "getent ${database} ${first}" fails or takes too long`);
    },
  );
  return entries.split('\n').map((entry) => Number(entry.split(':')[2]));
}

const LOOKUP_MS_MAX = 30_000;
const NOT_ALL_FOUND = 2;

async function idsOfProcesses(): Promise<number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const all = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/status`, 'utf8').catch(() => ''))); // the process has exited
  return all.flatMap((status) => [...status.matchAll(/^[UG]id:(.*)$/gm)].flatMap(([, ids]) => ids!.trim().split(/\s+/).map(Number)));
}

/** Parses the subordinate id ranges in /etc/subuid or /etc/subgid: lines of `name:first:count`. */
async function subordinateRanges(path: string): Promise<IdRange[]> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text
    .split('\n')
    .map((line) => line.split(':').map(Number))
    .flatMap(([, first, count]) => (first !== undefined && count !== undefined ? { first, count } : []));
}
