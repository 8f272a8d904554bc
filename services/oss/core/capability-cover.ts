import { unescapeSegment } from '../../base/escape-segment.ts';

/**
 * Whether a capability for `oss://<cluster>/<bucket>/<prefix>` (`resource`) covers the object `name`. Keys are not paths, so they are compared as
 * text up to a slash: `a` covers the keys `a` and `a/../b`, but not `ab`.
 */
export function coversKey(resource: string, name: string): boolean {
  const covered = unescaped(resource);
  return name === covered || coversListing(resource, name);
}

/** Whether it covers a listing with the prefix `name`. Listing `a` also shows `ab`, so a capability for `a` only covers `a/…`. */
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
