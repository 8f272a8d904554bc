/**
 * Removed files are moved to `/.trash/<user>/<time>/<old path>`, and deleted permanently after the cluster's retention time. `rename` restores them.
 * `<time>` is the start of the ten-minute interval ("bucket") of the removal, so files that were removed together share a directory, which is later
 * deleted as a whole. If the path already exists there, a directory with a more precise time is used.
 */
import { PanguError } from '../contract.ts';
import { formatPath, PATH_BYTES_MAX } from './path.ts';

export const TRASH_NAME = '.trash';
export const TRASH_PATH = `/${TRASH_NAME}`;
export const TRASH_RETENTION_MS_DEFAULT = 24 * 3600_000;
/** Files can stay in the trash for this much longer than the retention time. */
export const TRASH_BUCKET_MS = 10 * 60_000;

const DEFAULT_USER = 'nobody';
const encoder = new TextEncoder();

/** The name of an owner's directory in the trash: `user/alice` becomes `user:alice`. */
export function trashUser(owner: string): string {
  const name = owner.replaceAll('/', ':').replaceAll('\0', '');
  return name === '' || name === '.' || name === '..' || encoder.encode(name).length > 255 ? DEFAULT_USER : name;
}

/** Paths in the trash for a removed file, in the order to try; `salt` makes the last one unique. */
export function trashPaths(owner: string, nowMs: number, names: readonly string[], salt: string): string[][] {
  const bucket = timeName(nowMs - (nowMs % TRASH_BUCKET_MS));
  const exact = timeName(nowMs);
  return [bucket, exact, `${exact}-${salt}`].map((time) => {
    const path = [TRASH_NAME, trashUser(owner), time, ...names];
    // If the path would be too long, only use the last name.
    return encoder.encode(formatPath(path)).length <= PATH_BYTES_MAX ? path : [TRASH_NAME, trashUser(owner), time, names.at(-1)!];
  });
}

export function isInTrash(names: readonly string[]): boolean {
  return names[0] === TRASH_NAME;
}

/** Matches `/.trash` and `/.trash/<user>`. A file with such a name would prevent all users, or one user, from removing files. */
export function isDirectoryOfTrash(names: readonly string[]): boolean {
  return isInTrash(names) && names.length <= 2;
}

/** Refuses paths that are reserved for trash directories. Must be called whenever a file is created or moved. Errors: EINVAL. */
export function checkFilePath(names: readonly string[]): void {
  if (isDirectoryOfTrash(names))
    throw new PanguError('EINVAL', `${formatPath(names)} is reserved for a directory of the trash, so a file cannot have this name`);
}

/** The original path of an entry in the trash; undefined for other paths. */
export function pathBeforeTrash(names: readonly string[]): string[] | undefined {
  return isInTrash(names) && names.length > 3 && bucketTimeMs(names[2]!) !== undefined ? names.slice(3) : undefined;
}

/** The end of the time range that a trash directory of this name covers; undefined for names that the trash does not create. */
export function bucketTimeMs(name: string): number | undefined {
  return bucketTimes(name)?.untilMs;
}

/** The range of removal times that a trash directory of this name covers. */
export function bucketTimes(name: string): { sinceMs: number; untilMs: number } | undefined {
  const [, date, hour, minute, rest] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)(?:-(\d\d\.\d{3}))?Z(?:-[0-9a-z-]+)?$/.exec(name) ?? [];
  if (date === undefined) return undefined;
  const sinceMs = Date.parse(`${date}T${hour}:${minute}:${rest ?? '00.000'}Z`);
  if (Number.isNaN(sinceMs)) return undefined;
  return { sinceMs, untilMs: rest === undefined ? sinceMs + TRASH_BUCKET_MS : sinceMs };
}

/** `2026-11-23T20-30Z` for a full minute, `2026-11-23T20-31-07.123Z` otherwise. Without colons, which cause problems in shells and other systems. */
function timeName(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace(/(:00\.000)?Z$/, 'Z')
    .replaceAll(':', '-');
}
