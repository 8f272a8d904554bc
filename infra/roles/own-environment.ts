import { OIDC_VARIABLES } from '../directory/secure-file.ts';
import { LAUNCH_ID_VARIABLE } from '../supervisor/end-processes.ts';
import type { Environment } from '../temporal-config.ts';

const INHERITED_VARIABLES = [
  ...OIDC_VARIABLES,
  'FEITIAN_BUILD',
  'FEITIAN_LOG_LEVEL',
  'FEITIAN_OPEN_ADDRESSES',
  'FEITIAN_ROUTER_BYPASS',
  'GF_PATHS_HOME',
];

/** This process's environment, without the variables meant for others: for a role, a Temporal client, another Grafana or a test runner. */
export function ownEnvironment(launchId: string): Environment {
  const kept = Object.entries(process.env).filter(
    ([name]) => INHERITED_VARIABLES.includes(name) || !/^(FEITIAN|TEMPORAL|VITEST|GF_)/.test(name),
  );
  return { ...Object.fromEntries(kept), [LAUNCH_ID_VARIABLE]: launchId };
}
