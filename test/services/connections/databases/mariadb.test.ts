import { describe } from 'vitest';
import { lacks } from '../../../helpers/requirements.ts';
import { exportTests } from './exports.suite.ts';
import { Harness } from './harness.ts';
import { mirrorTests } from './mirror.suite.ts';
import { mysqlTests } from './mysql.suite.ts';
import { sessionTests } from './sessions.suite.ts';
import { sinceTests } from './since.suite.ts';
import { sourceTests } from './sources.suite.ts';
import { typeTests } from './types.suite.ts';

describe.skipIf(lacks('mariadb-install-db'))('MariaDB', () => {
  const h = new Harness('mysql');

  describe('types', () => typeTests(h));
  describe('sessions', () => sessionTests(h));
  describe('sources', () => sourceTests(h));
  describe('since', () => sinceTests(h));
  describe('exports', () => exportTests(h));
  describe('mirrors', () => mirrorTests(h));
  describe('not in Postgres', () => mysqlTests(h));
});
