import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assertProfileIsSent } from '../../../infra/cli/fuxi/project/dbt-profile.ts';
import { writeFiles } from '../../services/libraries/tiny-packages.ts';

const profile = (output: string, name = 'shop'): string => `${name}: { outputs: { dev: { type: duckdb, path: shop.duckdb, ${output} } } }`;
const ZONED = profile('settings: { TimeZone: Asia/Tokyo }');
const IGNORED = { 'job/.gitignore': 'profiles.yml', 'job/dbt/profiles.yml': ZONED };

/** @returns the refusal */
function check(files: Record<string, string>, { taskEnv = {}, variables = {} } = {}): string | undefined {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-profile-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFiles(directory, { 'job/dbt/dbt_project.yml': 'profile: shop', ...files });
  try {
    assertProfileIsSent(
      join(directory, 'job'),
      'build',
      { run: { dbt: 'dbt' }, env: taskEnv },
      { HOME: join(directory, 'home'), ...variables },
    );
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

it('refuses settings that Git ignores, until .feitianignore decides', () => {
  expect(check(IGNORED)).toContain('add "!dbt/profiles.yml" to .feitianignore');
  for (const rule of ['!dbt/profiles.yml', 'dbt/profiles.yml']) expect(check({ ...IGNORED, 'job/.feitianignore': rule })).toBeUndefined();
});

it('refuses settings in the home directory, unless the project has a profile of its own', () => {
  expect(check({ 'home/.dbt/profiles.yml': ZONED })).toContain('would run without the settings of');
  expect(check({ 'home/.dbt/profiles.yml': ZONED, 'job/dbt/profiles.yml': profile('') })).toBeUndefined();
});

it('refuses the settings that DBT_PROFILES_DIR names, unless the task has that variable too', () => {
  const files = { 'job/dbt/ci/profiles.yml': ZONED };
  const variables = { DBT_PROFILES_DIR: 'ci' };
  expect(check(files, { variables })).toContain('which DBT_PROFILES_DIR names');
  expect(check(files, { variables, taskEnv: variables })).toBeUndefined();
});

it.each([
  ['only what the job sets', profile('threads: 4, schema: main')],
  ['the settings of another project', profile('extensions: [spatial]', 'other')],
  ['those of another warehouse', 'shop: { outputs: { dev: { type: postgres, password: x } } }'],
])('accepts a profile that is not sent and has %s', (_, text) => {
  expect(check({ ...IGNORED, 'job/dbt/profiles.yml': text })).toBeUndefined();
  expect(check({ 'home/.dbt/profiles.yml': text })).toBeUndefined();
});
