import { buffer } from 'node:stream/consumers';
import type { z } from 'zod';
import { LIST_MAX, OssFilesError, type ossFilesService } from '../files-contract.ts';
import type { OpenStore } from '../store/open-store.ts';
import { withFileErrors } from './file-errors.ts';
import { listReply } from './object-lister.ts';

/** The RPC handlers through which jobs list and read objects, and publish their output files as objects. */
export const filesHandlers = ({ store }: { store: OpenStore }) => ({
  list: ({ bucket, prefix, after }: Request<'list'>) =>
    withFileErrors(async () => listReply(await store.list(bucket, { prefix, after, max: LIST_MAX }))),
  read: ({ bucket, key, version, offset, length }: Request<'read'>) =>
    withFileErrors(async () => {
      const [versionId, etag, modifiedAtMs] = version.split(' ');
      const found = await store.find(bucket, key, versionId);
      if (!found || found.etag !== etag || `${found.modifiedAtMs}` !== modifiedAtMs)
        throw new OssFilesError('NoSuchObject', `oss://${bucket}/${key} was replaced or removed after the job had found it`);
      const { content } = found;
      const [start, end] = [Math.min(offset, content.size), Math.min(offset + length, content.size)];
      const bytes = await store.readBytes(content, start, end);
      return { body: {}, attachment: Buffer.isBuffer(bytes) ? bytes : await buffer(bytes) };
    }),
  put: ({ key, from, ...request }: Request<'put'>) =>
    withFileErrors(async () => {
      await store.publish({ ...request, prefix: '', keepsOthers: true, files: [{ from, name: key }] });
      return {};
    }),
  publish: (request: Request<'publish'>) =>
    withFileErrors(async () => {
      await store.publish(request);
      return {};
    }),
});

type Methods = (typeof ossFilesService)['methods'];
type Request<Name extends keyof Methods> = z.output<Methods[Name]['request']>;
