/** The part of `masterService` for the writer's lease (master/files/lease.ts), reopening files to write, and directories' chunk size. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { BY_FILE_ID, WRITE_PATH } from './access-contract.ts';
import { BLOCK_BYTES } from './contract.ts';
import { bytesSchema, CHUNK_BYTES_MAX, idSchema, pathSchema, requestIdSchema } from './contract-fields.ts';
import { FILE_KINDS, FILE_STATES } from './core/states.ts';

export const leaseFields = {
  /** The id of the writer's client in Nuwa, below `WRITERS_PATH`. Absent: there is no lease, and any other writer may take over the file. */
  writer: idSchema.optional(),
  /** The fencing number that the writer got when it opened the file. ESTALE if the file has another epoch now. Absent: not checked. */
  epoch: bytesSchema.optional(),
};

/** Directory in Nuwa with an ephemeral entry for each writing client. */
export const WRITERS_PATH = '/pangu/writers';

export const openedSchema = z.object({
  file: idSchema,
  kind: z.enum(FILE_KINDS),
  epoch: bytesSchema,
  size: bytesSchema,
  chunkBytes: bytesSchema,
  replicas: z.int(),
  minReplicas: z.int(),
  /** The index of the first chunk that this writer allocates. */
  nextIndex: z.int(),
});
export type Opened = z.infer<typeof openedSchema>;

export const writeMethods = {
  /** Takes the lease of an existing file. If its last writer failed, the file is closed first. Errors: ENOENT, EISDIR, EBUSY (details.holder). */
  openForWrite: idempotentMethod({
    request: z.object({ requestId: requestIdSchema, path: pathSchema, writer: leaseFields.writer }),
    response: openedSchema,
    access: WRITE_PATH,
  }),
  /** Releases the lease without reporting what was written since the last commit. The file is closed as after a failed writer. */
  release: idempotentMethod({
    request: z.object({ file: idSchema, epoch: bytesSchema }),
    response: z.object({ state: z.enum(FILE_STATES) }),
    access: BY_FILE_ID,
  }),
  /** Sets the chunk size for a directory; 0: remove the setting. Errors: ENOENT, ENOTDIR. */
  setChunkBytes: idempotentMethod({
    request: z.object({
      path: pathSchema,
      chunkBytes: z.int().min(0).max(CHUNK_BYTES_MAX).multipleOf(BLOCK_BYTES),
    }),
    access: WRITE_PATH,
  }),
};
