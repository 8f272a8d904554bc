import { describe, expect, test } from 'vitest';
import { LogReader } from '../../../../services/rds/core/log-reader.ts';
import { parameterProblem } from '../../../../services/rds/core/parameters.ts';
import { settingsText } from '../../../../services/rds/core/postgres-settings.ts';

const AT = '2026-01-31 10:00:00.000 UTC [71] ';
function read(...lines: string[]) {
  const reader = new LogReader();
  return lines.map((line) => reader.read(line));
}

describe('the log', () => {
  test.each([
    [[`${AT}STATEMENT:  alter role x PASSWORD 'sesame'`]],
    [[`${AT}STATEMENT:  alter role x`, '\tpassword', "\t'sesame'"]],
    [[`${AT}STATEMENT:  create subscription s connection 'host=a password=sesame'`]],
    [[`${AT}STATEMENT:  select dblink_connect('postgres://ann:sesame@host/db')`]],
    [[`${AT}LOG:  duration: 1200 ms  statement: update users set password_hash = 'sesame'`]],
  ])('hides the password in %j, and not the next message', (lines) => {
    const texts = read(...lines, `${AT}LOG:  next`).map(({ text }) => text);
    expect(texts.join()).not.toContain('sesame');
    expect(texts.at(-1)).toBe(`${AT}LOG:  next`);
  });

  test('keeps the name of a user whose password was wrong', () => {
    const line = `${AT}FATAL:  password authentication failed for user "ann"`;
    expect(read(line)[0]!.text).toBe(line);
  });

  test('has events, which the text of a statement cannot fake', () => {
    const gone = `${AT}FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment 01 has already been removed`;
    const lines = [`${AT}LOG:  duration: 1001 ms`, `${AT}WARNING:  canceling wait for synchronous replication due to user request`, gone];
    expect(read(...lines).map(({ event }) => event)).toEqual(['slowStatement', 'cancelledWait', 'logIsGone']);
    expect(read(`${AT}STATEMENT:  select '${gone}`, `\t${gone}`).map(({ event }) => event)).toEqual([undefined, undefined]);
  });
});

describe('a parameter', () => {
  test.each([
    'fsync',
    'synchronous_commit',
    'archive_command',
    'restore_command',
    'include_dir',
    'hba_file',
    'dynamic_library_path',
    'a b',
    'Port',
  ])('named %s is refused', (name) => expect(parameterProblem(name, 'x')).toBeDefined());

  test('stays one value in the file', () => {
    expect(parameterProblem('search_path', "a'\nfsync=off")).toContain('line breaks');
    expect(settingsText({ search_path: String.raw`it's \ # all` })).toBe(`${String.raw`search_path = 'it''s \\ # all'`}\n`);
  });
});
