import { isUtf8 } from 'node:buffer';

/** Decodes UTF-8. Returns undefined for binary data. */
export const asText = (bytes: Uint8Array): string | undefined => (isUtf8(bytes) ? Buffer.from(bytes).toString() : undefined);
