import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { emptyDaysSuite } from './empty-days.suite.ts';
import { jobQueriesSuite } from './job-queries.suite.ts';
import { oneAnswerSuite } from './one-answer.suite.ts';

const random = seededRandom(RUN_SEED);
const TZ = ['Asia/Shanghai', 'Europe/Berlin', 'America/St_Johns', 'Pacific/Kiritimati'][random.int(4)]!;
// Thai and Persian have calendars of their own, and Turkish has another capital i.
const LANG = `${['th_TH', 'fa_IR', 'tr_TR', 'de_DE'][random.int(4)]}.UTF-8`;

describe(`on a host with ${TZ} and ${LANG}`, () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: 2, cpuPerNode: 2, memoryMiBPerNode: 4096, env: { TZ, LANG, LC_ALL: LANG } });
  });
  afterAll(() => test?.stop());

  oneAnswerSuite(() => test, { TZ, LANG });
  jobQueriesSuite(() => test);
  emptyDaysSuite(() => test);
});
