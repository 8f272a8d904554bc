/**
 * Issues each attempt a token, which Tubo delegates from its own. It allows the attempt to read its input, to write its private output and to find
 * Pangu by name, and nothing else. It is valid for 15 minutes and renewed while the attempt runs. The attempts of a job share a key pair on each
 * node, because making one takes longer than a short attempt. The token must not outlive the attempt: Tubo revokes it when it kills the attempt, and
 * the workflow when it gives up the whole node. For that, the workflow can compute its id (`tokenIdOf`).
 */

import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { bucketsResource } from '../../connections/objects-contract.ts';
import type { SplitsFile } from '../../datasets/contract.ts';
import { isObjectPath, isOssPath, parseObjectPath } from '../../datasets/core/object-path.ts';
import { isOutsidePath } from '../../datasets/core/outside-path.ts';
import { isSharedDirectoryPath } from '../../datasets/core/shared-path.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { storedResource } from '../../oss/files-contract.ts';
import { pathResource } from '../../pangu/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { createKeyPair, formatPrivateKey, type KeyPair, revokeDelegated, tokenIdOf } from '../../zhongkui/client.ts';
import type { Capability, ProcessIdentity } from '../../zhongkui/contract.ts';
import { type AttemptId, attemptTokenParts } from '../attempt-contract.ts';
import { type BatchRequest, followersDirectory } from '../batch-contract.ts';
import { attemptPath, type OneOutput, outputsOf, type Program, type TaskInput, taskDirectory, usesConnection } from '../contract.ts';
import { givenFileOf, hasCursor, publishesSchema } from '../core/kinds/program-facts.ts';
import { coveringPaths, inputFilesOf, originalFilesOf, tableDirectoriesOf } from '../core/node/attempt-inputs.ts';
import { filesOfStage } from '../core/plan/stage-part.ts';
import { type FileRows, fileRowsPath, savedDirectory } from '../files-contract.ts';
import type { GivenMirror } from '../mirror-contract.ts';
import type { QueryPlan } from '../query-contract.ts';
import type { AttemptIdentity } from '../runner/messages.ts';
import { stagingDirectory } from '../tables-contract.ts';

const TOKEN_MS = 15 * 60_000;
const RENEW_MS = 5 * 60_000;
/** If the input has more files than this, the attempt's token names their directories instead. */
const FILES_MAX = 40;
/** Like FILES_MAX, for objects. A token has at most 64 capabilities. */
const OBJECTS_MAX = 8;
const KEYS_MAX = 100;

export interface RunningIdentity {
  /** The most recently issued identity. */
  readonly identity: AttemptIdentity;
  /** Call when the attempt has ended. `killed`: revoke the token, so that surviving processes can't write any more. */
  end(killed: boolean): void;
}

export interface AttemptIdentitiesOptions {
  own: ProcessIdentity;
  cluster: string;
  pangu: PanguClient;
  nuwa: NuwaClient;
  log: Logger;
}

/** Input in OSS needs capabilities of its own. Files in a directory that all nodes mount need none. */
export class AttemptIdentities {
  readonly #options: AttemptIdentitiesOptions;
  /** The last splits file or query plan that was read, cached because all batches of a task need the same one. */
  #lastRead: { path: string; content: Promise<unknown> } | undefined;

  /** Key pairs by job run. */
  readonly #keys = new Map<string, { keyPair: KeyPair; key: string }>();

  constructor(options: AttemptIdentitiesOptions) {
    this.#options = options;
  }

  /** Issues an attempt's identity (a private key and its token), and renews it until `end`. `onRenewed` is called with each renewed identity. */
  async begin(request: BatchRequest, attempt: AttemptId, onRenewed: (identity: AttemptIdentity) => void): Promise<RunningIdentity> {
    const { own, nuwa, log } = this.#options;
    const { keyPair, key } = this.#keyOf(attempt.runId);
    const id = tokenIdOf(...attemptTokenParts(attempt));
    const capabilities = await this.#capabilities(request, attempt);
    const name = ['attempt', attempt.runId, attempt.task, String(attempt.instance), String(attempt.attempt)].join('/');
    const issue = async (): Promise<AttemptIdentity> => {
      const issued = await own.delegate({ id, holder: keyPair, name, capabilities, ttlMs: TOKEN_MS });
      return { key, token: issued.token };
    };
    let identity = await issue();
    const timer = setInterval(() => {
      issue().then(
        (next) => {
          identity = next;
          onRenewed(next);
        },
        (error) => log.warn({ ...attempt, error: messageOf(error) }, 'attempt.token_not_renewed'),
      );
    }, RENEW_MS);
    timer.unref();
    return {
      get identity() {
        return identity;
      },
      end(killed) {
        clearInterval(timer);
        if (!killed) return;
        revokeDelegated(nuwa, identity.token, 'the attempt was killed').catch((error) =>
          log.warn({ ...attempt, error: messageOf(error) }, 'attempt.token_not_revoked'),
        );
      },
    };
  }

  #keyOf(runId: string): { keyPair: KeyPair; key: string } {
    const known = this.#keys.get(runId);
    if (known) return known;
    const keyPair = createKeyPair();
    const made = { keyPair, key: formatPrivateKey(keyPair) };
    this.#keys.set(runId, made);
    if (this.#keys.size > KEYS_MAX) this.#keys.delete(this.#keys.keys().next().value!);
    return made;
  }

  async #capabilities(
    { job, input, sideInputs = {}, output, program, fileInputs, isDivided, narrowing, followers }: BatchRequest,
    { runId, task, instance, attempt }: AttemptId,
  ): Promise<Capability[]> {
    const { cluster } = this.#options;
    const reads: string[] = [];
    const objects: string[] = [];
    const directories = outputsOf<OneOutput>(output).map(({ directory }) => directory);
    const readFiles = (files: readonly string[]): void => {
      reads.push(...files.filter((path) => !isSharedDirectoryPath(path) && !isObjectPath(path)));
      objects.push(...files.filter(isObjectPath));
    };
    const readSplits = async ({ splits }: TaskInput & { kind: 'files' }, part: number): Promise<void> => {
      if (typeof splits === 'string') reads.push(splits);
      const plan = typeof splits === 'string' ? await this.#readJson<SplitsFile>(splits) : splits;
      readFiles(inputFilesOf(plan, part));
      if (program.kind === 'function' && program.language === 'python') readFiles(originalFilesOf(plan));
    };
    if (input.kind === 'files') await readSplits(input, input.isWhole ? 0 : instance);
    for (const side of Object.values(sideInputs)) await readSplits(side, 0);
    for (const { inputs } of followers ?? []) for (const each of Object.values(inputs)) await readSplits(each, 0);
    if (fileInputs?.rows) {
      const list = fileRowsPath(fileInputs.rows, isDivided === true, instance);
      const { files, kept = [] } = await this.#readJson<FileRows>(list);
      const paths = files.map(({ path }) => path);
      objects.push(...paths.filter(isObjectPath));
      // Each list is covered by itself, so that many shallow files don't widen the access to the job's private ones.
      for (const each of [[list], paths.filter((path) => path.startsWith('/')), kept.map(({ record }) => record.path)])
        reads.push(...coveringPaths(each, FILES_MAX / 4));
    }
    if (program.kind === 'query') {
      reads.push(program.plan);
      const plan = await this.#readJson<QueryPlan>(program.plan);
      readFiles(filesOfStage(plan, program.stage, instance));
      const { writes } = plan.stages.find(({ name }) => name === program.stage) ?? {};
      if (writes) directories.push(writes.directory);
    }
    if (program.kind === 'mirror') {
      const { copies } = await this.#readJson<GivenMirror>(program.run!.given);
      reads.push(program.run!.given, ...tableDirectoriesOf(copies));
    }
    const given = givenFileOf(program);
    if (given !== undefined) readFiles([given, ...(await this.#readJson<{ reads: string[] }>(given)).reads]);
    if (input.kind === 'shuffle') reads.push(...input.from.map(({ directory }) => directory));
    if (program.kind === 'module' && program.module.startsWith('pangu://')) reads.push(program.module.replace(/#[^#]*$/, ''));
    const resources = coveringPaths([...new Set(reads.map((path) => pathOf(pathResource(path, cluster))))], FILES_MAX);
    const capabilities: Capability[] = resources.map((path) => ({ resource: `pangu://${cluster}${path}`, operations: ['read'] }));
    for (const resource of objectResources(objects.filter(isOssPath), cluster)) capabilities.push({ resource, operations: ['read'] });
    // The group is the job's, whichever one a stored plan names.
    if (objects.some(isOutsidePath))
      capabilities.push({ resource: bucketsResource({ group: job.quotaGroup! }, cluster), operations: ['run'] });
    const savesState = usesConnection(program) || hasCursor(program);
    const savesWork =
      savesState || isDivided || narrowing || outputsOf<OneOutput>(output).some((each) => each.kind === 'files' && each.isTree);
    const writes = [
      ...(publishesSchema(program) ? [stagingDirectory(runId, task)] : []),
      ...(followers ? [followersDirectory(runId, task)] : []),
      ...(savesWork ? [savedDirectory(runId, task)] : []),
      ...directories.map((directory) => attemptPath(directory, instance, attempt)),
      ...copyPaths(program, attemptPath(taskDirectory(runId, task), instance, attempt)),
      ...(input.kind === 'shuffle' && input.ranges ? [input.ranges.directory] : []),
    ];
    for (const path of writes) capabilities.push({ resource: pathResource(path, cluster), operations: ['read', 'write'] });
    capabilities.push({ resource: `nuwa://${cluster}/services`, operations: ['read'] });
    return capabilities;
  }

  #readJson<Content>(path: string): Promise<Content> {
    if (this.#lastRead?.path !== path) {
      const content = this.#options.pangu.readFile(path).then((bytes) => JSON.parse(bytes.toString()));
      const read = { path, content };
      this.#lastRead = read;
      content.catch(() => {
        if (this.#lastRead === read) this.#lastRead = undefined;
      });
    }
    return this.#lastRead.content as Promise<Content>;
  }
}

/** The paths that an attempt of a `copy` task writes in Pangu: its staging file and the destination. None if that is a shared directory. */
function copyPaths(program: Program, part: string): string[] {
  return program.kind === 'copy' && !isSharedDirectoryPath(program.to) ? [part, program.to] : [];
}

/** The resource names of the objects, or of their common prefixes if there are many. */
function objectResources(paths: readonly string[], cluster: string): string[] {
  const root = `pangu://${cluster}`;
  const resources = paths.map((path) => {
    const { bucket, key } = parseObjectPath(path);
    return storedResource(cluster, bucket, key).slice(root.length);
  });
  return coveringPaths([...new Set(resources)], OBJECTS_MAX).map((path) => `${root}${path}`);
}

const pathOf = (resource: string): string => resource.slice(resource.indexOf('/', 'pangu://'.length));
