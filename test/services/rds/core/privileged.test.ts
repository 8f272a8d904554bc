import { expect, test } from 'vitest';
import { needsAdministrator } from '../../../../services/rds/core/privileged.ts';

test.each([
  [undefined, false],
  [{ parameters: { work_mem: '8MB', 'auto_explain.log_analyze': 'on' }, users: { a: 'write', b: null } }, false],
  [{ parameters: { shared_preload_libraries: 'pg_stat_statements, auto_explain', jit_provider: null } }, false],
  [{ parameters: { shared_preload_libraries: 'pg_stat_statements,/var/tmp/own' } }, true],
  [{ parameters: { session_preload_libraries: 'own' } }, true],
  [{ parameters: { jit_provider: '../own' } }, true],
  [{ parameters: { extension_destdir: '/var/tmp' } }, true],
  [{ parameters: { 'plperl.on_init': '1' } }, true],
  [{ users: { a: 'replication' } }, true],
])('%j needs the administrator: %s', (input, expected) => {
  expect(needsAdministrator(input)).toBe(expected);
});
