import { stat } from 'node:fs/promises';

/** Follows symbolic links. A path that cannot be reached counts as missing. */
export const exists = async (path: string): Promise<boolean> => (await stat(path).catch(() => undefined)) !== undefined;
