import { unescapeSegment } from '../../base/escape-segment.ts';

/**
 * Whether a capability for `oss://<cluster>/<bucket>/<prefix>` covers an object or a listing. Keys are not paths, so they are compared as text up to
 * a slash: `a` covers the keys `a` and `a/../b`, but not `ab`.
 */
export function coversKey(resource: string, name: string): boolean {
  const covered = unescaped(resource);
  return name === covered || coversListing(resource, name);
}

/** A listing with the prefix `a` also shows `ab`, so its prefix must include the slash after the covered resource. */
export function coversListing(resource: string, name: string): boolean {
  const covered = unescaped(resource);
  return name.startsWith(covered.endsWith('/') ? covered : `${covered}/`);
}

/** Unescapes a resource name for comparison with object keys, which have no escapes. */
const unescaped = (resource: string): string =>
  resource.includes('%')
    ? resource
        .split('/')
        .map((segment) => unescapeSegment(segment) ?? segment)
        .join('/')
    : resource;
