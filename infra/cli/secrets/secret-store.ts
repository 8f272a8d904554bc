/** What the commands for secrets and for connections share. */
import { secretsClient } from '../../../services/secrets/client.ts';
import { groupName } from '../../../services/secrets/contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import type { Verb } from '../shared/verb.ts';

export const withGroup = (command: Verb): Verb =>
  command
    .option('--group <group>', "the quota group, for a member the team's; the groups below it see its secrets too", 'default')

    .hook('preAction', async () => {
      if (command.getOptionValueSource('group') === 'default')
        command.setOptionValue('group', (await callerIn(command.getOptionValue('dir'))).team ?? 'default');
    });

export const withStore = <T>({ dir }: VerbOptions, use: (store: ReturnType<typeof secretsClient>) => Promise<T>): Promise<T> =>
  withClusterConnection(dir, ({ kuafu, cluster }) => use(secretsClient(kuafu, cluster.name)));

export function assertGroup(group: string): void {
  if (!groupName.safeParse(group).success) throw new UsageError('--group must be a name such as research/search');
}
