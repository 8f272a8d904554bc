/**
 * A *source* names code that the cluster fetches itself: a commit of a Git repository, or an archive in Pangu or OSS.
 *
 * A *fetch job* does that. It is an ordinary job of the caller, so it has the caller's rights, secrets, quota and sandbox. Its only task runs the
 * command `feitian` of its node, which packs the files as it does in a clone. The worker never connects to a Git server, and opens no archive.
 */

import { z } from 'zod';
import { secretName } from '../secrets/contract.ts';
import { teamDirectory } from '../zhongkui/owners-contract.ts';

/** The label of nodes that know `PACK_SOURCE_COMMAND` and have Git. */
export const GIT_NODE_LABEL = { 'feitian.sources': 'on' } as const;

/** The variables of a fetch job's task: a `PackRequest` as JSON, and the value of the secret `login`. */
export const REQUEST_VARIABLE = 'SOURCE_REQUEST';
export const LOGIN_VARIABLE = 'SOURCE_LOGIN';
/** The task's input, if the source is an archive. */
export const ARCHIVE_INPUT = 'archive';

/** Each fetch job writes to a directory of its own in here, below the caller's team directory. It is removed after use. */
export const FETCHES_DIRECTORY = '/.sources';
const FETCH_OUTPUT = new RegExp(`^(${teamDirectory('[^/]+')})?/\\.sources/[\\w-]+$`);
/** Lineage does not record such a directory. */
export const isFetchOutput = (path: string): boolean => FETCH_OUTPUT.test(path);

/** The task's output: a `PackResult`, the files for the directory of sent programs, and the package of a service. */
export const RESULT_FILE = 'result.json';
export const UPLOADS_DIRECTORY = 'uploads';
export const PACKAGE_FILE = 'package.tgz';

/** Includes the wait for a container. */
export const FETCH_MINUTES_MAX = 15;
/** What is left of a payload of Temporal beside the other fields. */
export const CONTENT_BYTES_MAX = 2_000_000;

const HTTP_URL = /^https?:\/\/[\w.:[\]-]+(\/[^\s?#]*)?$/;
const HAS_USER = /^https?:\/\/[^/]*@/;
const REF = /^[^\s~^:?*[\\+-][^\s~^:?*[\\]*$/;

const gitUrlSchema = z
  .string()
  .max(1_000)
  .refine((url) => !HAS_USER.test(url), {
    message: 'must not have a user or password; store "user:password" as a secret, and name that in "login"',
    abort: true,
  })
  .regex(HTTP_URL, 'must be a URL such as https://git.example.org/shop.git; SSH and local paths are not supported');

export const pathInSourceSchema = z
  .string()
  .min(1)
  .max(1_000)
  .refine((path) => !path.startsWith('/') && !path.split('/').includes('..'), 'must be a relative path without ".."');

export const sourceSchema = z
  .strictObject({
    git: gitUrlSchema.optional().describe('The URL of a Git repository, with https:// or http://.'),
    ref: z
      .string()
      .max(250)
      .regex(REF, 'must be a branch, a tag or the whole hash of a commit')
      .optional()
      .describe('A branch, a tag or the whole hash of a commit. Default: the default branch'),
    login: secretName.optional().describe('The name of a secret with `user:password` or a token for the Git server.'),
    archive: z
      .string()
      .max(1_000)
      .regex(/^(\/|pangu:\/\/|oss:\/\/).*\.(tgz|tar\.gz|tar)$/, 'must be a .tgz, .tar.gz or .tar file in Pangu or in oss://')
      .optional()
      .describe('In place of `git`: a `.tgz`, `.tar.gz` or `.tar` file in Pangu or OSS.'),
    directory: pathInSourceSchema.optional().describe('The directory of the source in which paths start. Default: its top'),
    labels: z.record(z.string(), z.string()).optional().describe('Only nodes with these labels fetch it.'),
  })
  .refine(({ git, archive }) => (git === undefined) !== (archive === undefined), 'must have either "git" or "archive"')
  .refine(({ archive, ref, login }) => archive === undefined || (ref ?? login) === undefined, '"ref" and "login" are only for "git"');
export type Source = z.output<typeof sourceSchema>;

/** Whether the input of a workflow, which is not validated yet, has a source. */
export const namesSource = (input: unknown): input is { source: unknown } & Record<string, unknown> =>
  typeof input === 'object' && input !== null && Object.hasOwn(input, 'source');

/** The hash of a commit, or the SHA-256 of an archive. */
export const sourceHashSchema = z.string().regex(/^([0-9a-f]{40}|[0-9a-f]{64})$/);

/** What a source was resolved to. A run has it in its memo, as `source.fetched`. */
export const fetchedSourceSchema = z.object({
  git: z.string().optional(),
  ref: z.string().optional(),
  commit: sourceHashSchema.optional(),
  archive: z.string().optional(),
  sha256: sourceHashSchema.optional(),
  /** The path of the document, the repository or the service, from the top of the source. */
  path: z.string(),
});
export type FetchedSource = z.output<typeof fetchedSourceSchema>;

export interface FetchRequest {
  source: Source;
  kind: 'job' | 'repository' | 'service';
  /** The job's document, relative to the source's `directory`. */
  document?: string | undefined;
  /** Default: the caller's team, or else `default`. */
  quotaGroup?: string | undefined;
  user?: string | undefined;
}

export interface PackRequest extends Pick<FetchRequest, 'source' | 'kind'> {
  /** As in `FetchedSource`. */
  path: string;
  cluster: string;
  team?: string | undefined;
  quotaGroup: string;
  /** The hashes whose results are cached. The task stops as soon as it knows that the source has one of them. */
  cached: string[];
}

export const packedSourceSchema = z.object({
  outcome: z.literal('packed'),
  hash: sourceHashSchema,
  /** A job document, the revision and documents of a repository, or the descriptor, digest and size of a service's package. */
  content: z.unknown(),
  /** The names of the archives, images and manifests that the content refers to. */
  uploads: z.array(z.string().regex(/^\w[\w.]*$/)),
  /** What the command prints about files that it leaves out. */
  notes: z.array(z.string()),
});
export type PackedSource = z.output<typeof packedSourceSchema>;

export const REFUSAL_TYPES = ['InvalidSource', 'SourceUnavailable', 'InvalidJob', 'InvalidDescriptor', 'BadPackage'] as const;

/** The task reports a refusal as its result, so that the caller gets its type, and only the caller's workflow fails. */
export const packResultSchema = z.discriminatedUnion('outcome', [
  packedSourceSchema,
  z.object({ outcome: z.literal('cached'), hash: sourceHashSchema }),
  z.object({ outcome: z.literal('refused'), type: z.enum(REFUSAL_TYPES), message: z.string() }),
]);
export type PackResult = z.output<typeof packResultSchema>;

export interface FetchPlan {
  /** The Pangu directories of the job's output, of sent programs, and of the cache. Services have no cache. */
  output: string;
  programs: string;
  cache?: string | undefined;
  /** The fetch job. It is absent if the source names a cached commit. */
  job?: object | undefined;
}

export interface Fetched extends Pick<PackedSource, 'content' | 'notes'> {
  fetched: FetchedSource;
  /** The Pangu directory of the fetch job's output. */
  output: string;
}
