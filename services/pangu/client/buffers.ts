import { TRANSFER_BYTES_MAX } from '../chunk-contract.ts';

const FREE_MAX = 16;
const free: Buffer[] = [];

/** Takes a buffer for data to send from a pool. Buffers are reused, because page faults of new memory cost as much as copying the data. */
export function takeBuffer(bytes: number): Buffer {
  if (bytes <= TRANSFER_BYTES_MAX / 16) return Buffer.allocUnsafeSlow(bytes);
  return free.pop() ?? Buffer.allocUnsafeSlow(TRANSFER_BYTES_MAX);
}

/** Puts the buffer that contains `bytes` back into the pool. Only call it when the data is no longer being sent. */
export function releaseBuffer(bytes: Buffer): void {
  if (bytes.buffer.byteLength === TRANSFER_BYTES_MAX && free.length < FREE_MAX) free.push(Buffer.from(bytes.buffer));
}
