import type { Command } from 'commander';
import type { Application, Shares } from '../../../services/dayu/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { describeShares } from './traffic-view.ts';

/** `feitian dayu split`: divides a service's traffic between its versions. */
export function registerTrafficVerbs(dayu: Command): void {
  verb(
    dayu,
    'split <application> [shares...]',
    'give versions that run side by side a percentage of the requests each; the other versions share the rest. Without shares: show them',
    'feitian dayu split hello 2.0.0=10',
    'feitian dayu split hello --end',
  )
    .option('--end', 'send the requests to all instances again')
    .answer(
      (application: string, texts: string[], { dir, end }: VerbOptions & { end?: boolean }) => {
        if (end && texts.length > 0) throw new UsageError('give either shares or --end');
        const wanted = parseShares(texts);
        return withClusterConnection(dir, async (connection) => {
          const master = dayuMasterOf(connection);
          const state = await master.application({ application });
          if (texts.length === 0 && !end) return state.shares ?? {};
          assertRunning(state, wanted);
          await master.split({ application, shares: wanted });
          return wanted;
        });
      },
      (shares, application) => describeShares(application, shares),
    );
}

function parseShares(texts: readonly string[]): Shares {
  const shares = Object.fromEntries(
    texts.map((text) => {
      const [, version, share] = /^(.+)=(\d+(?:\.\d+)?)%?$/.exec(text) ?? [];
      if (version === undefined) throw new UsageError(`${text} is not VERSION=PERCENTAGE, such as 2.0.0=10`);
      return [version, Number(share)];
    }),
  );
  if (Object.values(shares).reduce((sum, share) => sum + share, 0) > 100) throw new UsageError('these shares are more than 100% in all');
  return shares;
}

function assertRunning({ application, placements }: Application, shares: Shares): void {
  const running = [...new Set(placements.map(({ version }) => version))];
  const sum = Object.values(shares).reduce((all, share) => all + share, 0);
  if (sum > 0 && sum < 100 && running.every((version) => version in shares))
    throw new Error(`no other version of ${application} runs that could get the other ${100 - sum}%`);
  for (const version of Object.keys(shares))
    if (!running.includes(version))
      throw new Error(
        `${application} ${version} runs on no node${running.length > 0 ? `, only ${running.join(' and ')}` : ''}; to start it beside the others, run: feitian dayu deploy ${application} ${version} --nodes <node>`,
      );
}
