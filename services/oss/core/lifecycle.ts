import type { ObjectVersion } from '../store-contract.ts';

/** An S3 lifecycle rule. The bucket setting `lifecycle` is a list of them. */
export interface LifecycleRule {
  readonly id: string;
  readonly enabled: boolean;
  /** The filter: prefix, tags and size bounds must all match. */
  readonly prefix?: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly largerThan?: number;
  readonly smallerThan?: number;
  /** Expires the latest version this many days after it was written, or at the fixed date `expireAtMs`. */
  readonly expireDays?: number;
  readonly expireAtMs?: number;
  /** Removes a delete marker when no other version is left. */
  readonly expireDeleteMarker?: boolean;
  /** Removes noncurrent versions this many days after they were superseded, except the newest `noncurrentKept`. */
  readonly noncurrentDays?: number;
  readonly noncurrentKept?: number;
  readonly abortUploadDays?: number;
}

const DAY_MS = 86_400_000;

/** Days end at midnight UTC, as in S3. */
const isPast = (fromMs: number, days: number, nowMs: number): boolean => nowMs >= Math.ceil((fromMs + days * DAY_MS) / DAY_MS) * DAY_MS;

export interface ExpiredVersion {
  readonly version: ObjectVersion;
  readonly rule: string;
  /** `hide`: like an ordinary delete, which adds a delete marker if versioning is on. `remove`: delete the version permanently. */
  readonly how: 'hide' | 'remove';
}

/** The versions that the rules expire now. @param versions all versions of one key, the newest first */
export function expiredVersions(rules: readonly LifecycleRule[], versions: readonly ObjectVersion[], nowMs: number): ExpiredVersion[] {
  const found = new Map<ObjectVersion, ExpiredVersion>();
  for (const rule of rules) {
    if (!rule.enabled) continue;
    versions.forEach((version, i) => {
      if (found.has(version) || !matchesFilter(rule, version)) return;
      const how =
        i === 0
          ? expiryOfLatest(rule, version, versions.length, nowMs)
          : expiryOfNoncurrent(rule, { i, replacedAtMs: versions[i - 1]!.modifiedAtMs, nowMs });
      if (how) found.set(version, { version, rule: rule.id, how });
    });
  }
  return [...found.values()];
}

function expiryOfLatest(
  rule: LifecycleRule,
  { isDeleteMarker, modifiedAtMs }: ObjectVersion,
  count: number,
  nowMs: number,
): ExpiredVersion['how'] | undefined {
  const { expireDays, expireAtMs, expireDeleteMarker } = rule;
  const isOver = (expireDays !== undefined && isPast(modifiedAtMs, expireDays, nowMs)) || (expireAtMs !== undefined && nowMs >= expireAtMs);
  if (!isDeleteMarker) return isOver ? 'hide' : undefined;
  return count === 1 && (expireDeleteMarker || isOver) ? 'remove' : undefined;
}

function expiryOfNoncurrent(
  { noncurrentDays, noncurrentKept = 0 }: LifecycleRule,
  { i, replacedAtMs, nowMs }: { i: number; replacedAtMs: number; nowMs: number },
): ExpiredVersion['how'] | undefined {
  return noncurrentDays !== undefined && i > noncurrentKept && isPast(replacedAtMs, noncurrentDays, nowMs) ? 'remove' : undefined;
}

function matchesFilter(
  { prefix = '', tags = {}, largerThan = -1, smallerThan = Number.POSITIVE_INFINITY }: LifecycleRule,
  version: ObjectVersion,
): boolean {
  const { key, content, details, isDeleteMarker } = version;
  if (!key.startsWith(prefix)) return false;
  if (isDeleteMarker) return Object.keys(tags).length === 0;
  const hasTags = Object.entries(tags).every(([name, value]) => details.tags?.[name] === value);
  return hasTags && content.size > largerThan && content.size < smallerThan;
}

/** The rule that aborts this multipart upload, if any. */
export function expiredUpload(
  rules: readonly LifecycleRule[],
  { key, startedAtMs }: { key: string; startedAtMs: number },
  nowMs: number,
): LifecycleRule | undefined {
  return rules.find(
    ({ enabled, prefix = '', abortUploadDays }) =>
      enabled && abortUploadDays !== undefined && key.startsWith(prefix) && isPast(startedAtMs, abortUploadDays, nowMs),
  );
}
