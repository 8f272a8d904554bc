import type { MadeByJobs } from '../../fixtures/released/cluster/job-contents.ts';
import type { MadeByRepository } from '../../fixtures/released/cluster/repository-contents.ts';
import { useReleasedCluster } from './released.suite.ts';
import { releasedJobsSuite, useOutsideDatabase } from './released-jobs.suite.ts';
import { releasedRepositorySuite } from './released-repository.suite.ts';

const released = useReleasedCluster<MadeByJobs & MadeByRepository>('6560bebd.tar.br');
const shop = useOutsideDatabase(released);

releasedRepositorySuite(released, shop);
releasedJobsSuite(released, shop);
