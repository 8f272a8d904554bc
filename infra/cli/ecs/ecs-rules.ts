import type { Command } from 'commander';
import { type Guest, NODES, OUTSIDE } from '../../../services/ecs/contract.ts';
import { hasRule } from '../../../services/ecs/core/rules.ts';
import { type GuestResult, ruleSchema } from '../../../services/ecs/work-contract.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { forEachGuest, runGuestWorkflow, summariesOf } from './work.ts';

type RuleOptions = VerbOptions & { routerPort?: number };

/** `feitian ecs allow` and `deny`: firewall rules for guests. As a source, `NODES` means jobs and services, and `OUTSIDE` the router's clients. */
export function registerRules(ecs: Command): void {
  verb(
    ecs,
    'allow <from> <to:port>',
    `open a TCP port of a guest or group to another one, to jobs and services on the "${NODES}", or to "${OUTSIDE}" at the router; or let a guest reach a private address`,
    'feitian ecs allow web db:5432',
    `feitian ecs allow ${NODES} db:5432`,
    `feitian ecs allow ${OUTSIDE} dev:80 --router-port 8080`,
    'feitian ecs allow dev 192.168.1.0/24:443',
  )
    .option('--router-port <port>', `for "${OUTSIDE}": the port of the router (default: a free one)`, wholeNumber)
    .answer((from: string, to: string, options: RuleOptions) => change(true, from, to, options), summariesOf);

  verb(ecs, 'deny <from> <to:port>', 'end a rule of "allow", and its connections', 'feitian ecs deny web db:5432').answer(
    (from: string, to: string, options: RuleOptions) => change(false, from, to, options),
    summariesOf,
  );
}

function change(allow: boolean, from: string, target: string, { dir, routerPort }: RuleOptions): Promise<GuestResult[] | undefined> {
  const [, to, digits] = /^(.+):(\d+)$/.exec(target) ?? [];
  if (to === undefined) throw new UsageError(`"${target}" has no port; write it as NAME:PORT, such as db:5432`);
  const rule = { allow, port: Number(digits), routerPort };
  // A rule is stored with its target guest, or with its source if the target is an IP address. Guest names begin with a letter, not a digit.
  const [ruleOwner, peer] = /^\d/.test(to) ? [from, { to }] : [to, { from }];
  if (ruleOwner === OUTSIDE || ruleOwner === NODES)
    throw new UsageError(`"${ruleOwner}" can only reach guests. Guests reach public addresses without a rule`);
  const choose = (members: Guest[]): Guest[] => {
    if (routerPort !== undefined && members.length > 1)
      throw new UsageError(`--router-port leads to one guest, and ${ruleOwner} is a group`);
    const affected = members.filter((each) => allow || hasRule(each, { ...rule, ...peer }));
    return affected.length > 0 ? affected : members;
  };
  return forEachGuest(
    dir,
    ruleOwner,
    (guest) => runGuestWorkflow(dir, 'ecsRule', ruleSchema, { machine: guest, ...rule, ...peer }),
    choose,
  );
}
