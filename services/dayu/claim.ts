import type { KuafuClient } from '../kuafu/contract.ts';
import type { Owners } from '../zhongkui/owners-contract.ts';
import { DAYU_MASTER_SERVICE } from './contract.ts';
import { dayuTeamsService } from './teams-contract.ts';

interface Connection {
  kuafu: KuafuClient;
  cluster: string;
}

export const dayuTeamsOf = ({ kuafu, cluster }: Connection) => kuafu.service(dayuTeamsService, `nuwa://${cluster}/${DAYU_MASTER_SERVICE}/`);

/** Claims names, and updates `owners`, so that the next permission check knows of it. Errors: NameTaken. */
export async function claimApplications(
  connection: Connection,
  owners: Owners | undefined,
  request: { applications: string[]; team?: string | undefined },
): Promise<void> {
  await dayuTeamsOf(connection).claim(request);
  for (const application of request.applications) owners?.note(application, request.team ?? '');
}
