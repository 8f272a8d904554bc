/** Refuses a dbt project if dbt would apply DuckDB settings on this computer that the job would not get. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { parse } from 'yaml';
import { tryOr } from '../../../../services/base/errors.ts';
import { isObject } from '../../../../services/fuxi/core/document/query-files.ts';
import type { JsonObject } from '../../../../services/fuxi/core/schedule/job-dates.ts';
import { UsageError } from '../../../terminal/action.ts';
import { IGNORE_FILE, IgnoredFiles } from './ignored-files.ts';

const PROFILES = 'profiles.yml';
/** The job sets these itself (services/fuxi/duckdb/python/profile.py). */
const OWN_SETTINGS = ['type', 'path', 'database', 'schema', 'threads', 'keep_open', 'remote', 'is_ducklake', 'motherduck_token'];

const objectOf = (value: unknown): JsonObject => (isObject(value) ? value : {});
/** dbt itself reports an invalid file. */
const readYaml = (file: string): JsonObject => objectOf(tryOr(() => parse(readFileSync(file, 'utf8'), { merge: true }), undefined));

/** The names of the settings in the DuckDB outputs of the project's profile. */
function settingsIn(file: string, directory: string): string[] {
  const profiles = readYaml(file);
  const name = String(readYaml(join(directory, 'dbt_project.yml')).profile);
  // Only dbt can tell the name behind a template.
  const candidates = name.includes('{{') ? Object.values(profiles) : [profiles[name]];
  const outputs = candidates.flatMap((profile) => Object.values(objectOf(objectOf(profile).outputs))).map(objectOf);
  const keys = outputs.filter(({ type }) => type === 'duckdb').flatMap((output) => Object.keys(output));
  return [...new Set(keys)].filter((key) => !OWN_SETTINGS.includes(key));
}

/**
 * A profile may hold passwords, so it is never sent unasked.
 * @param root the directory that is sent. Errors: UsageError.
 */
export function assertProfileIsSent(root: string, name: string, task: JsonObject, env = process.env): void {
  const { dbt } = objectOf(task.run);
  const directory = resolve(root, String(isObject(dbt) ? (dbt.project ?? '.') : dbt));
  const named = objectOf(task.env).DBT_PROFILES_DIR;
  const own = resolve(directory, String(named ?? '.'), PROFILES);
  const refuse = (file: string, advice: string): void => {
    const settings = settingsIn(file, directory);
    if (settings.length > 0)
      throw new UsageError(`tasks.${name}: the job would run without the ${settings.join(', ')} of ${file}, ${advice}`);
  };
  const copyAdvice = `copy those that it needs to ${own}, with env_var() in place of passwords`;

  const chosen = named === undefined && env.DBT_PROFILES_DIR ? resolve(directory, env.DBT_PROFILES_DIR, PROFILES) : own;
  if (chosen !== own) refuse(chosen, `which DBT_PROFILES_DIR names; unset that, and ${copyAdvice}`);
  if (!existsSync(own)) {
    if (chosen === own) refuse(join(env.HOME ?? homedir(), '.dbt', PROFILES), `which is outside the project; ${copyAdvice}`);
    return;
  }
  const path = relative(root, own);
  if (path.startsWith('..') || new IgnoredFiles(root).reasonForTarget(path, false) !== 'ignored') return;
  const choice = `add "!${path}" to ${IGNORE_FILE} to send it, if it has no passwords, or "${path}" to do without it`;
  refuse(own, `which Git ignores; ${choice}`);
}
