import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { OTS_SERVICE, otsService } from '../../services/ots/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { withClusterConnection } from './cluster.ts';

export interface Ots extends Pick<ServiceClient<typeof otsService>, 'setLimit' | 'limits'> {
  /** One call of DynamoDB's protocol. The caller is responsible for the type of the answer. */
  call<Answer>(action: string, request: object): Promise<Answer>;
}

/** Runs `use` with a client of an OTS frontend, with the user's rights. */
export function withOts<T>(dir: string, use: (ots: Ots, cluster: string) => Promise<T>): Promise<T> {
  return withClusterConnection(dir, ({ cluster, kuafu }) => {
    const service = kuafu.service(otsService, `nuwa://${cluster.name}/${OTS_SERVICE}/`);
    const call: Ots['call'] = async (action, request) =>
      JSON.parse((await service.call({ action, request: JSON.stringify(request) })).answer);
    return use({ call, setLimit: service.setLimit, limits: service.limits }, cluster.name);
  });
}

/** Wraps the handler of a `feitian` command, so that it is called with an OTS client. */
export const onOts = answerOn<Ots>(({ dir }, use) => withOts(dir, use));
