import { BackupError } from '../../services/backup/client.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { hostBackupService } from '../../services/hosts/backup-contract.ts';
import { agentAddress } from '../../services/hosts/client.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { Host } from '../directory/host-file.ts';

const ANSWER_MS_MAX = 10_000;

/**
 * Checks that the other control hosts see a file that this one has just written. A host that does not answer must not prevent backups. If it returns
 * without the store, its worker writes nothing, because each activity first looks for the same file. Errors: BadStore.
 */
export async function assertSharedStore({ control, member }: Host, kuafu: KuafuClient, store: string, name: string): Promise<void> {
  const asked = control
    .filter((other) => other.name !== member.name)
    .map(async (other) => {
      const answer = await kuafu
        .service(hostBackupService, agentAddress(other))
        .find({ store, name }, { timeoutMs: ANSWER_MS_MAX })
        .catch(ignoreCodes('Unavailable', 'DeadlineExceeded'));
      return answer?.problem ? [`${other.name}: ${answer.problem}`] : [];
    });
  const problems = (await Promise.all(asked)).flat();
  if (problems.length === 0) return;
  const advice = store.startsWith('s3:')
    ? 'Give each the same endpoint and an access key, for example in /root/.aws'
    : 'Mount one network file system there on each, or use s3://BUCKET/PREFIX';
  throw new BackupError('BadStore', `all control hosts must share ${store} with ${member.name} (${problems.join('; ')}). ${advice}`);
}
