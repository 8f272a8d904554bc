/** Checks that users' services on a host are as healthy after its switch as before. */
import { messageOf } from '../../services/base/errors.ts';
import type { Instance } from '../../services/dayu/agent-contract.ts';
import type { UpgradeServices } from './services.ts';

const nameOf = ({ application, version, role, number = 1 }: Instance): string => `${application} ${version} (${role} ${number})`;

/** None if the node is broken. */
export async function healthyInstances({ dayuAgent }: UpgradeServices, host: string): Promise<string[]> {
  const { instances } = await dayuAgent(host)
    .instances({})
    .catch(() => ({ instances: [] }));
  return instances.filter(({ state }) => state === 'healthy').map(nameOf);
}

/** An instance that is gone does not count, because its owner may have removed it. */
export async function serviceProblem({ dayuAgent }: UpgradeServices, host: string, before: readonly string[]): Promise<string | undefined> {
  try {
    const { instances } = await dayuAgent(host).instances({});
    const worse = instances.find((each) => each.state !== 'healthy' && before.includes(nameOf(each)));
    return worse && `the service ${nameOf(worse)} is ${worse.state}`;
  } catch (error) {
    return `its node does not answer: ${messageOf(error)}`;
  }
}
