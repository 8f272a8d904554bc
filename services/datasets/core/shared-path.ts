/** Paths of files outside Pangu, in directories that all nodes share. In a job document they are `file://` followed by the local path, unescaped. */
const SCHEME = 'file://';

export const isSharedDirectoryPath = (path: string): boolean => path.startsWith(SCHEME);
export const sharedPath = (path: string): string => `${SCHEME}${path}`;
export const pathOnNode = (path: string): string => path.slice(SCHEME.length);
