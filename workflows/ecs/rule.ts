/**
 * Adds or removes a firewall rule of a guest. Traffic can come from another guest, a group, NODES (the cluster's hosts) or OUTSIDE (the router). The
 * result names the address to connect to; a guest reaches its node's 127.0.0.1 at `SLIRP.node`. It also warns if the rule cannot take effect, because
 * the hosts cannot reach the guest through their bridge (`unbridged`) or routers cannot open its port (`closedPorts`).
 */
import { EcsError, NODES, OUTSIDE } from '../../services/ecs/contract.ts';
import { SLIRP, startsInLoopback } from '../../services/ecs/core/addresses.ts';
import { hasRule } from '../../services/ecs/core/rules.ts';
import { routeOf, routesOf } from '../../services/ecs/core/service.ts';
import { type GuestResult, ruleSchema } from '../../services/ecs/work-contract.ts';
import { withGuest } from './guest-steps.ts';
import { longActivity } from './run.ts';

export function ecsRule(document: unknown): Promise<GuestResult> {
  return withGuest(ruleSchema, document, async (steps, rule) => {
    const { allow, port, from, to } = rule;
    const [source, target] = [from ?? steps.name, `${to ?? steps.name}:${port}`];
    const hadRule = hasRule(steps.guest, rule);
    const {
      machine: guest,
      beside: overlapping,
      silent: unconfirmed,
    } = await longActivity.changeMachineRule.executeWithOptions(steps.step('record the rule'), [rule]);
    const unconfirmedNote =
      unconfirmed.length > 0 ? `. This is not in force yet for ${unconfirmed.join(', ')}, whose keeper does not answer` : '';
    if (!allow) {
      const ended = hadRule ? `the rule for ${source} to ${target} has ended` : `there is no rule for ${source} to ${target}`;
      if (overlapping.length > 0)
        throw new EcsError('NotPossible', `${ended}, but the port is still open by these rules: ${overlapping.join(', ')}`);
      if (!hadRule) throw new EcsError('NotPossible', `${ended}; the rules are in: feitian ecs status ${steps.name}`);
      return `${ended}${unconfirmedNote}`;
    }
    if (from !== OUTSIDE) {
      const address = to === undefined ? guest.address : startsInLoopback(to) && SLIRP.node;
      const unbridged = from === NODES && (await steps.inspect()).status?.unbridged;
      return `${source} may reach ${target}${address ? `, at ${address}:${port}` : ''}${unbridged ? `, but ${unbridged}` : ''}${unconfirmedNote}`;
    }
    const [closed] = (await steps.inspect()).closedPorts;
    return `port ${routesOf(guest)[routeOf(port)]} of the router leads to ${target}${closed ? `, but ${closed}` : ''}${unconfirmedNote}`;
  });
}
