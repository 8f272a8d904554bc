/**
 * Decides whether a disk has too many unknown chunk files, those without a row in the database. They are normally leftovers of delayed requests, so a
 * healthy cluster has only a few. Many mean that the database is lost, outdated, or from another cluster. Then nothing may be changed until an
 * administrator has checked it.
 */
const SHARE_MAX = 0.05;
const ALWAYS_TOLERATED = 10;

export function hasTooManyUnknownChunks(unknown: number, files: number): boolean {
  return unknown > ALWAYS_TOLERATED && unknown > files * SHARE_MAX;
}
