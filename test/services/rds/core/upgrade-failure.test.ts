import { expect, test } from 'vitest';
import { explainUpgradeFailure } from '../../../../services/rds/core/upgrade-failure.ts';

const RUNS_ALREADY = [
  'log/pg_upgrade_server.log',
  ['2026-12-27 00:06:03 UTC [97] FATAL:  lock file "postmaster.pid" already exists'],
] as const;

test('a failure of pg_upgrade begins with the error of the step that failed', () => {
  const output = [
    'Restoring global objects in the new cluster                   ok',
    'Restoring database schemas in the new cluster                 ',
    '*failure*',
    'Consult the last few lines of "18.new/pg_upgrade_output.d/log/pg_upgrade_dump_5.log" for',
    'the probable cause of the failure.',
  ];
  const dump = [
    'pg_restore: from TOC entry 214; 1259 16384 TABLE items shop',
    'pg_restore: error: could not execute query: ERROR:  unrecognized parameter "pg_attver"',
  ];
  const logs = new Map<string, readonly string[]>([['log/pg_upgrade_dump_5.log', dump], RUNS_ALREADY]);
  expect(explainUpgradeFailure({ output, lists: [], logs })).toMatch(
    /^pg_upgrade failed: unrecognized parameter "pg_attver", at TABLE items\. .* Install the newest minor release of the new version/,
  );
});

test('a refusal of pg_upgrade has its reason and its objects, without its progress', () => {
  const output = [
    'Checking for prepared transactions                            ok',
    'Checking data type usage                                      fatal',
    'Your installation contains one of the reg* data types in user tables.',
    'A list of the problem columns is in the file:',
    '    18.new/pg_upgrade_output.d/tables_using_reg.txt',
    'Failure, exiting',
  ];
  expect(explainUpgradeFailure({ output, lists: ['public.t.a'], logs: new Map([RUNS_ALREADY]) })).toBe(
    'pg_upgrade refuses: Your installation contains one of the reg* data types in user tables. The objects:\npublic.t.a',
  );
});
