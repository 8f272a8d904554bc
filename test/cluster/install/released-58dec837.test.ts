import type { MadeByJobs } from '../../fixtures/released/cluster/job-contents.ts';
import type { MadeByRepository } from '../../fixtures/released/cluster/repository-contents.ts';
import { useReleasedCluster } from './released.suite.ts';
import { releasedDbtSuite } from './released-dbt.suite.ts';
import { releasedJobsSuite, useOutsideDatabase } from './released-jobs.suite.ts';
import { releasedRepositorySuite } from './released-repository.suite.ts';
import { releasedReuseSuite } from './released-reuse.suite.ts';
import { releasedServiceSuite } from './released-service.suite.ts';

const released = useReleasedCluster<MadeByJobs & MadeByRepository>('58dec837.tar.br');
const shop = useOutsideDatabase(released);

releasedDbtSuite(released);
releasedReuseSuite(released);
releasedServiceSuite(released);
releasedRepositorySuite(released, shop);
releasedJobsSuite(released, shop);
