import { useClusterForDatabases } from '../../services/rds/cluster-for-databases.ts';
import { databaseUpgradesSuite } from './database-upgrades.suite.ts';
import { databasesPageSuite } from './databases-page.suite.ts';

const cluster = useClusterForDatabases();
databasesPageSuite(cluster);
databaseUpgradesSuite(cluster);
