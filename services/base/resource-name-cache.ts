/**
 * Caches the resource name (the URI that permissions refer to) of recently used paths, for the permission check of each RPC request. A request brings
 * its path as a new string. Building the name and looking it up in a map, which hashes the whole string, takes three times as long as comparing the
 * path with the cached one. The cache is direct-mapped, so its size is limited, and a miss costs almost nothing extra.
 */

const SLOTS = 1_024; // 150 KB for paths of 50 characters

export class ResourceNameCache {
  readonly #format: (path: string, cluster: string) => string;
  readonly #paths = new Array<string>(SLOTS).fill('');
  readonly #resources = new Array<string>(SLOTS).fill('');
  #cluster = '';

  /** `format` builds the resource name of a plain path (see `isPlainPath`). */
  constructor(format: (path: string, cluster: string) => string) {
    this.#format = format;
  }

  /** Returns the resource name of a path, or undefined if the path is not plain (see `isPlainPath`). */
  of(path: string, cluster: string): string | undefined {
    const slot = slotOf(path);
    if (this.#paths[slot] === path && cluster === this.#cluster && path !== '') return this.#resources[slot];
    if (!isPlainPath(path)) return undefined;
    if (cluster !== this.#cluster) this.#begin(cluster);
    const resource = this.#format(path, cluster);
    // Store a slice of the resource name if possible. The path may be a slice of a whole message, which would otherwise stay in memory.
    this.#paths[slot] = resource.endsWith(path) ? resource.slice(resource.length - path.length) : path;
    this.#resources[slot] = resource;
    return resource;
  }

  #begin(cluster: string): void {
    this.#paths.fill('');
    this.#cluster = cluster;
  }
}

/** Computes the slot from the path's length and some of its characters, mainly the last ones, because these differ most often. */
function slotOf(path: string): number {
  const { length } = path;
  const last = path.charCodeAt(length - 1) + 31 * path.charCodeAt(length - 2) + 961 * path.charCodeAt(length - 3);
  return (last + 7 * length + 13 * path.charCodeAt(length >> 1)) & (SLOTS - 1);
}

/** Length limit of a plain path. It is below all limits on paths and names, so these need no check. */
const CHARACTERS_MAX = 255;
const SLASH = 0x2f;
const DOT = 0x2e;
const PERCENT = 0x25;
const BACKSLASH = 0x5c;

/**
 * Whether a path can be used unchanged in a resource name: it is absolute and ASCII, without control characters, `%` and `\`, and has no segment that is
 * empty, `.` or `..`. Most paths are like this, and this check takes a twentieth of the time of the full check. Other paths may still be valid.
 */
export function isPlainPath(path: string): boolean {
  if (path.length > CHARACTERS_MAX || path.charCodeAt(0) !== SLASH) return false;
  let from = 1;
  for (let at = 1; at <= path.length; at++) {
    const code = at < path.length ? path.charCodeAt(at) : SLASH;
    if (code < 0x20 || code > 0x7e || code === PERCENT || code === BACKSLASH) return false;
    if (code !== SLASH) continue;
    const length = at - from;
    if (length === 0 || (length <= 2 && path.charCodeAt(from) === DOT && path.charCodeAt(at - 1) === DOT)) return false;
    from = at + 1;
  }
  return true;
}
