import { useClusterForDatabases } from '../../services/rds/cluster-for-databases.ts';
import { singleDatabaseSuite } from './single-database.suite.ts';

singleDatabaseSuite(useClusterForDatabases());
