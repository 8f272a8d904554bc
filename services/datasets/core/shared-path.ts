/**
 * Files outside Pangu, in directories that all nodes see. In a job document their paths begin with `file://`; what follows is the path on each node, as it
 * is: nothing in it is escaped.
 */
const SCHEME = 'file://';

export const isShared = (path: string): boolean => path.startsWith(SCHEME);
export const sharedPath = (path: string): string => `${SCHEME}${path}`;
/** The path on a node. */
export const pathOnNode = (path: string): string => path.slice(SCHEME.length);
