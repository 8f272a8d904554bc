/**
 * Decides which OSS objects an import into an OTS table reads. An export is a directory `AWSDynamoDB/<id>/` with data files and manifests. With
 * `hasWholeNames`, the prefix `a` matches the object `a` and those below `a/`, but not `ab`.
 */
import { asDirectory } from './export.ts';
import type { SourceFile } from './import.ts';
import type { ImportSource } from './requests.ts';

const EXPORT_KEY = /^((?:.*\/)?AWSDynamoDB\/[^/]+\/)(?:data\/[^/]+|(manifest-(?:summary|files)\.\w+|_started))$/s;

/** The directory of the export to which an object belongs. */
export const exportDirectoryOf = (key: string): string | undefined => EXPORT_KEY.exec(key)?.[1];

export const matchesPrefix = ({ prefix, hasWholeNames }: ImportSource, key: string): boolean =>
  !hasWholeNames || key === prefix || key.startsWith(asDirectory(prefix));

/** Whether an object can contain items: it is neither empty, like a directory marker, nor a manifest of an export. */
export const hasItems = ({ key, size }: SourceFile): boolean => size > 0 && EXPORT_KEY.exec(key)?.[2] === undefined;

/** The key that the caller must be allowed to read. The prefix `a/b` also matches `a/bc`, so it needs `a/`, unless only whole names match. */
export const coveringKey = ({ prefix, hasWholeNames }: ImportSource): string =>
  hasWholeNames ? prefix : prefix.slice(0, prefix.lastIndexOf('/') + 1);
