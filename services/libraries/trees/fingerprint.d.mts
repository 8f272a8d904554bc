export function fingerprintOf(stats: { size: number; mtimeMs: number }): string;
