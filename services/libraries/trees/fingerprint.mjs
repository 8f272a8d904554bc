/** What a manifest records of a file, to detect a change. */
export const fingerprintOf = ({ size, mtimeMs }) => `${size} ${mtimeMs}`;
