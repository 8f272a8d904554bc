import { S3Error } from '../error.ts';

/** Handles S3 operations that have no meaning here, such as billing. */
export const notImplemented = async (): Promise<never> => {
  throw new S3Error('NotImplemented');
};
