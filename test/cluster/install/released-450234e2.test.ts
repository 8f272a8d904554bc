import type { MadeByJobs } from '../../fixtures/released/cluster/job-contents.ts';
import { useReleasedCluster } from './released.suite.ts';
import { releasedJobsSuite, useOutsideDatabase } from './released-jobs.suite.ts';

const released = useReleasedCluster<MadeByJobs>('450234e2.tar.br');

releasedJobsSuite(released, useOutsideDatabase(released));
