/** Each startup message of the Postgres protocol begins with a length and a code, of four bytes each. */
const HEAD_BYTES = 8;
const CANCEL_CODE = 80_877_102;
/** Requests for GSSAPI and TLS encryption, in this order. After a refusal the client continues in plain text. */
const ENCRYPTION_CODES = [80_877_104, 80_877_103];
/** Size of a cancel request: a process id, and a key of 4 bytes (up to 256 since protocol 3.2). */
const CANCEL_BYTES = { min: 16, max: 268 };

/** Finds a Postgres cancel request in `start`, the bytes that a client has sent so far. Undefined if the client sends something else. */
export function findCancelRequest(start: Uint8Array): Uint8Array | 'incomplete' | undefined {
  const view = new DataView(start.buffer, start.byteOffset, start.length);
  for (let at = 0; at <= ENCRYPTION_CODES.length * HEAD_BYTES; at += HEAD_BYTES) {
    if (start.length < at + HEAD_BYTES) return 'incomplete';
    const [length, code] = [view.getUint32(at), view.getUint32(at + 4)];
    if (length === HEAD_BYTES && ENCRYPTION_CODES.includes(code)) continue;
    if (code !== CANCEL_CODE || length < CANCEL_BYTES.min || length > CANCEL_BYTES.max) return undefined;
    return start.length < at + length ? 'incomplete' : start.subarray(at, at + length);
  }
  return undefined;
}
