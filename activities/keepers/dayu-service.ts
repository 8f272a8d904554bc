/** Operations on the Dayu service that runs the keepers of a database or a guest. */
import { ignoreCodes } from '../../services/base/errors.ts';
import type { Holder } from '../run-lock.ts';
import type { KeeperServices } from './services.ts';

/** Dayu's record of the service; undefined if there is none. Below, `place` without a version removes the service from a node. */
export const findApplication = ({ dayuMaster }: KeeperServices, application: string) =>
  dayuMaster.application({ application }).catch(ignoreCodes('UnknownApplication'));

/** Throws if a user's own service is named `application`. `makeError` gets a message without a subject, and prepends one, such as "the guest". */
export async function assertNoOtherService(
  services: KeeperServices,
  application: string,
  makeError: (why: string) => Error,
): Promise<void> {
  const found = await findApplication(services, application);
  if (found?.releases.some(({ descriptor }) => Object.values(descriptor.roles).some(({ builtIn }) => !builtIn)))
    throw makeError(`would be the service ${application}, which is another one; choose another name`);
}

/** Tells Dayu to remove the keeper from a node. A node that is down stops the keeper when it comes back. */
export async function removeFromNode(services: KeeperServices, application: string, node: string, holder: Holder): Promise<void> {
  if (await findApplication(services, application))
    await services.dayuMaster.place({ ...holder, application, node, configuration: 0, why: holder.workflowId });
}
