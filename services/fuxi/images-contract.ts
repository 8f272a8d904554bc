/**
 * The RPC service that resolves the tags of images for the planner. Each Tubo serves it, so that every request to a registry passes the firewall of
 * a node's sandbox.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { secretName } from '../secrets/contract.ts';
import { isInRegistry } from './core/images/reference.ts';

export const IMAGE_CODES = [
  'ImageRefused', // no retry can help: a missing image, a wrong login
  'RegistryUnavailable', // details.retryAfterMs, if the registry has named a time
  'LoginNotFound',
  'NoSandbox',
] as const;

export class ImageError extends FeitianError<(typeof IMAGE_CODES)[number]> {
  static readonly codes = IMAGE_CODES;
}

/** The codes with which a job or an attempt then fails. */
export const JOB_CODE_OF_IMAGE_CODE = {
  ImageRefused: 'ProgramNotFound',
  RegistryUnavailable: 'ConnectionFailed',
  LoginNotFound: 'SecretNotFound',
  NoSandbox: 'InvalidJob',
} as const;

const wantedImageSchema = z.object({
  group: z.string().min(1),
  image: z.string().refine(isInRegistry),
  /** A secret of the quota group, with `user:password`. */
  login: secretName.optional(),
});
export type WantedImage = z.output<typeof wantedImageSchema>;

export const imagesService = defineService('images', {
  errors: ImageError,
  methods: {
    resolve: idempotentMethod({
      request: wantedImageSchema,
      response: z.object({ digest: z.string() }),
      access: { operation: 'run', on: rootResourceOf('fuxi') },
    }),
  },
});
