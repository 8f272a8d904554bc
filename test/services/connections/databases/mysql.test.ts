import { describe } from 'vitest';
import { ORACLE_MYSQLD } from '../../../helpers/outside-databases.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { exportTests } from './exports.suite.ts';
import { Harness } from './harness.ts';
import { mirrorTests } from './mirror.suite.ts';
import { mysqlTests } from './mysql.suite.ts';
import { sessionTests } from './sessions.suite.ts';
import { sinceTests } from './since.suite.ts';
import { sourceTests } from './sources.suite.ts';
import { typeTests } from './types.suite.ts';

describe.skipIf(lacks(ORACLE_MYSQLD))('MySQL', () => {
  const h = new Harness('oracle-mysql');

  describe('types', () => typeTests(h));
  describe('sessions', () => sessionTests(h));
  describe('sources', () => sourceTests(h));
  describe('since', () => sinceTests(h));
  describe('exports', () => exportTests(h));
  describe('mirrors', () => mirrorTests(h));
  describe('not in Postgres', () => mysqlTests(h));
});
