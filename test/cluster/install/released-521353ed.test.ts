import { releasedSuite, useReleasedCluster } from './released.suite.ts';

releasedSuite(useReleasedCluster('521353ed.tar.br'));
