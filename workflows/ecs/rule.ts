/** Adds or removes a firewall rule of a guest. */
import { EcsError, NODES, OUTSIDE } from '../../services/ecs/contract.ts';
import { isLoopback, SLIRP } from '../../services/ecs/core/addresses.ts';
import { hasRule } from '../../services/ecs/core/rules.ts';
import { routeOf, routesOf } from '../../services/ecs/core/service.ts';
import { type MachineResult, ruleSchema } from '../../services/ecs/work-contract.ts';
import { withMachine } from './machine-steps.ts';
import { long } from './run.ts';

export function ecsRule(document: unknown): Promise<MachineResult> {
  return withMachine(ruleSchema, document, async (steps, rule) => {
    const { allow, port, from, to } = rule;
    const [who, what] = [from ?? steps.name, `${to ?? steps.name}:${port}`];
    const hadRule = hasRule(steps.machine, rule);
    const { machine, beside, silent } = await long.changeMachineRule.executeWithOptions(steps.step('record the rule'), [rule]);
    const late = silent.length > 0 ? `. This is not in force yet for ${silent.join(', ')}, whose keeper does not answer` : '';
    if (!allow) {
      const ended = hadRule ? `the rule for ${who} to ${what} has ended` : `there is no rule for ${who} to ${what}`;
      if (beside.length > 0) throw new EcsError('NotPossible', `${ended}, but the port is still open by these rules: ${beside.join(', ')}`);
      if (!hadRule) throw new EcsError('NotPossible', `${ended}; the rules are in: feitian ecs status ${steps.name}`);
      return `${ended}${late}`;
    }
    if (from !== OUTSIDE) {
      const address = to === undefined ? machine.address : isLoopback(to) && SLIRP.node;
      const unbridged = from === NODES && (await steps.look()).status?.unbridged;
      return `${who} may reach ${what}${address ? `, at ${address}:${port}` : ''}${unbridged ? `, but ${unbridged}` : ''}${late}`;
    }
    const [closed] = (await steps.look()).closedPorts;
    return `port ${routesOf(machine)[routeOf(port)]} of the router leads to ${what}${closed ? `, but ${closed}` : ''}${late}`;
  });
}
