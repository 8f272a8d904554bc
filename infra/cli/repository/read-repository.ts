/** Reads `feitian.yaml` and the files that it names. A broken file is a problem among the others, so that one plan names them all. */

import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../../services/base/errors.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { Problem } from '../../../services/base/problems.ts';
import { schemaProblems } from '../../../services/base/problems.ts';
import { jobSchema } from '../../../services/fuxi/core/document/document-schema.ts';
import { isObject } from '../../../services/fuxi/core/document/query-files.ts';
import { deploymentOf } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import type { Revision } from '../../../services/fuxi/repository-contract.ts';
import { teamDirectory } from '../../../services/zhongkui/owners-contract.ts';
import { callerOf } from '../../connect/caller.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { plannedTeamOf } from '../../security/teams.ts';
import { UsageError } from '../../terminal/action.ts';
import { type JsonObject, withUser } from '../fuxi/job-values.ts';
import { packPrograms } from '../fuxi/local-programs.ts';
import { ancestorsOf } from '../fuxi/project/find-project.ts';
import { sourceOfFile } from '../fuxi/send-job.ts';
import { readPipeline } from '../pipelines/read-pipeline.ts';
import { readDocument } from '../shared/read-document.ts';
import { documentsIn, isDirectory, matchFiles } from './find-files.ts';
import { readCommit } from './git-revision.ts';
import type { LocatedProblem } from './locate.ts';
import { describeLocated, locate, queryFilesOf } from './locate.ts';
import type { LocalJob } from './requests.ts';
import { submoduleProblems } from './submodules.ts';

const REPOSITORY_FILE = 'feitian.yaml';

const patternsSchema = z
  .union([z.string().min(1), z.array(z.string().min(1))], { error: 'must be a list such as [jobs/*.yaml]' })
  .optional();
const repositorySchema = z
  .strictObject({
    name: jobSchema.shape.name,
    quotaGroup: jobSchema.shape.quotaGroup.unwrap().optional(),
    jobs: patternsSchema,
    pipelines: patternsSchema,
  })
  .refine(({ jobs, pipelines }) => jobs ?? pipelines, { path: ['jobs'], message: 'is missing; write, for example, "jobs: [jobs/*.yaml]"' });

export interface Repository {
  directory: string;
  revision: Revision;
  jobs: LocalJob[];
  problems: LocatedProblem[];
}

/** The steps that differ between the command, which has a key, and the task that fetches a source. */
export interface RepositoryReader {
  /** The quota group, if the file names none. */
  defaultGroup: string | undefined;
  jobs(file: string): Promise<Omit<LocalJob, 'file'>>;
  /** @param entry `FILE` or `FILE#EXPORT` */
  pipelines(entry: string): Promise<Omit<LocalJob, 'file'>>;
  withUser(document: JsonObject): Promise<JsonObject>;
}

/** @param path the file or its directory. By default, the nearest one here or above. Errors: UsageError. */
export async function readRepository(path: string | undefined, cluster: ClusterInfo): Promise<Repository> {
  const { team: own, identity } = await callerOf(cluster);
  const team = own ?? plannedTeamOf(identity?.grant.capabilities ?? []);
  return await readRepositoryWith(path, {
    defaultGroup: team,
    jobs: (file) => readJob(file, cluster.name, team),
    pipelines: (entry) => readPipelineJob(entry, cluster, team),
    withUser: (document) => withUser(document, cluster, false),
  });
}

export async function readRepositoryWith(path: string | undefined, reader: RepositoryReader): Promise<Repository> {
  const file = findRepositoryFile(path);
  const directory = dirname(file);
  const { data: fields, error } = repositorySchema.safeParse((await readDocument(file)).document);
  const problems = await mapInParallel(error ? schemaProblems(error) : [], 1, (problem) => locate({ level: 'error', ...problem }, file));
  if (!fields) throw new UsageError(problems.map(describeLocated).join('\n'));
  problems.push(...submoduleProblems(file, [fields.jobs ?? [], fields.pipelines ?? []].flat()));
  const quotaGroup = fields.quotaGroup ?? reader.defaultGroup;
  const [jobs, seen]: [LocalJob[], Set<string>] = [[], new Set([file])];
  const refuse = async (at: string, problem: Problem): Promise<void> =>
    void problems.push(await locate({ level: 'error', ...problem }, at));
  for (const field of ['jobs', 'pipelines'] as const)
    for (const [i, entry] of [fields[field] ?? []].flat().entries()) {
      const [pattern = '', chosen = ''] = entry.split(/(?=#[\w$]+$)/);
      const files =
        field === 'jobs' && isDirectory(join(directory, pattern))
          ? await documentsIn(join(directory, pattern))
          : matchFiles(directory, pattern);
      if (files.every((each) => each === file)) await refuse(file, { path: `${field}[${i}]`, message: `${pattern} matches no file` });
      for (const each of files.filter((found) => !seen.has(found + chosen) && seen.add(found + chosen))) {
        const job = await reader[field](each + chosen).catch((cause) => void problems.push(unreadable(each, cause)));
        if (!job) continue;
        const { name } = job.document;
        const other = jobs.find(({ document }) => document.name === name);
        if (other) await refuse(each, { path: 'name', message: `${relative('', other.file!)} has the name ${name} too` });
        else
          jobs.push({
            ...job,
            file: each,
            document: { ...(await reader.withUser({ ...(quotaGroup && { quotaGroup }), ...job.document })), name },
          });
      }
    }
  const queries = await mapInParallel(
    jobs.filter(({ pipeline }) => !pipeline),
    1,
    async (job) => [...(await queryFilesOf(job.file!).catch(() => [])).values()],
  );
  const commit = readCommit(directory, [file, ...jobs.map((job) => job.file!), ...queries.flat()]);
  return { directory, revision: { name: fields.name, quotaGroup: quotaGroup ?? DEFAULT_GROUP, ...commit }, jobs, problems };
}

function findRepositoryFile(path: string | undefined): string {
  if (path !== undefined && !isDirectory(path)) return resolve(path);
  const directories = path === undefined ? [resolve(), ...ancestorsOf(resolve())] : [resolve(path)];
  const found = directories.map((each) => join(each, REPOSITORY_FILE)).find(existsSync);
  if (!found)
    throw new UsageError(
      `there is no ${REPOSITORY_FILE} ${path === undefined ? 'here or above' : `in ${path}`}; it needs two lines, such as "name: shop" and "jobs: [jobs/*.yaml]"`,
    );
  return found;
}

const unreadable = (file: string, cause: unknown): LocatedProblem => ({
  level: 'error',
  file: relative('', file),
  message: messageOf(cause).replace(`${file}: `, ''),
});

export async function readJob(file: string, cluster: string, team: string | undefined): Promise<Omit<LocalJob, 'file'>> {
  const programs = await packPrograms((await readDocument(file)).document, dirname(file), cluster, {
    home: team && teamDirectory(team),
  });
  const { document } = programs;
  if (!isObject(document) || typeof document.name !== 'string') throw new UsageError('a job needs a "name", as text');
  return { document: { ...document, name: document.name }, source: sourceOfFile(file), programs };
}

async function readPipelineJob(entry: string, cluster: ClusterInfo, team: string | undefined): Promise<Omit<LocalJob, 'file'>> {
  const pipeline = await readPipeline(entry, cluster, team);
  const { name, source, programs } = pipeline;
  return { document: { ...pipeline.documentFor(deploymentOf(name)), name }, source, programs, pipeline };
}
