import { gunzipSync, gzipSync } from 'node:zlib';

export const packJson = (value: unknown): string => gzipSync(JSON.stringify(value), { level: 1 }).toString('base64');
export const unpackJson = <T>(packed: string): T => JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString());
