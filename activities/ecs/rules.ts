import { childrenOf, Routes } from '../../services/dayu/client.ts';
import { BRIDGE_SERVICE, Guests, Keepers } from '../../services/ecs/client.ts';
import { applicationOf, EcsError, type Guest, NODES, OUTSIDE } from '../../services/ecs/contract.ts';
import { hasNameOrGroup, linkName, mayReach, overlappingRules, withRule } from '../../services/ecs/core/rules.ts';
import { routeOf, routesOf } from '../../services/ecs/core/service.ts';
import type { Rule } from '../../services/ecs/work-contract.ts';
import { SERVICES_PATH } from '../../services/nuwa/contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { RouterPorts } from './router-ports.ts';
import type { EcsServices } from './services.ts';

const NO_BRIDGE =
  'this needs a bridge, and none runs; start a local cluster as root with "feitian up --ecs-bridge", or each host of another cluster with the role ecs-bridge';
const POLL_MS = 50;
const APPLY_MS_MAX = 10_000;

/**
 * Adds or removes a firewall rule in a guest's record, within its quotas, and waits for the keepers of the guest and of the rule's sources to apply
 * it. The source `NODES` means jobs and services, and `OUTSIDE` means the router's clients. A source's keeper has applied the rule once its `links`,
 * the ports of other guests that it can reach, agree with the rule.
 * @returns the updated record, the overlapping rules (`beside`), and the guests that have not confirmed the rule in time (`silent`). Failures:
 * UnknownMachine, NoRoom, NotPossible.
 */
export function createChangeGuestRule(services: EcsServices) {
  const guests = new Guests(services.nuwa);
  return async function changeMachineRule(rule: Rule): Promise<{ machine: Guest; beside: string[]; silent: string[] }> {
    const { allow, port, from } = rule;
    let sources: Guest[] = [];
    const [guest] = (await guests.admit(async (all) => {
      const target = all.find(({ name }) => name === rule.machine)!;
      sources = all.filter((each) => from !== undefined && hasNameOrGroup(each, from));
      if (allow && from === NODES && (await childrenOf(services.nuwa, `${SERVICES_PATH}/${BRIDGE_SERVICE}`)).length === 0)
        throw new EcsError('NotPossible', NO_BRIDGE);
      if (allow && from !== undefined && from !== OUTSIDE && from !== NODES && sources.length === 0)
        throw new EcsError('UnknownMachine', `there is no guest or group ${from}; see: feitian ecs ls`);
      let routerPort = routesOf(target)[routeOf(port)];
      if (allow && from === OUTSIDE && (routerPort === undefined || (rule.routerPort ?? routerPort) !== routerPort))
        routerPort = await (await RouterPorts.read(services, all)).allocate(target, rule.routerPort);
      return [{ ...target, ...withRule(target, { ...rule, routerPort }) }];
    })) as [Guest];
    await new Routes(services.nuwa).setPorts(applicationOf(guest.name), routesOf(guest));

    const hasApplied = async (each: Guest): Promise<boolean> => {
      const status = await new Keepers(services).status(each);
      if (each === guest) return (status?.revision ?? 0) >= guest.revision;
      return status?.links.includes(linkName({ to: guest, port })) === mayReach(each, guest, port);
    };
    return await withHeartbeats(async ({ sleep }) => {
      let waiting = [guest, ...sources.filter(({ id }) => id !== guest.id)].filter(({ node }) => node !== undefined);
      for (const untilMs = performance.now() + APPLY_MS_MAX; waiting.length > 0 && performance.now() < untilMs; await sleep(POLL_MS)) {
        const applied = await Promise.all(waiting.map(hasApplied));
        waiting = waiting.filter((_, i) => !applied[i]);
      }
      return { machine: guest, beside: overlappingRules(guest, rule, sources), silent: waiting.map(({ name }) => name) };
    });
  };
}
