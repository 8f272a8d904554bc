import type { NodeManagedBy } from '../../services/dayu/nodes-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';

/** Dependencies of the activities that add nodes to the cluster (expand) and remove them (shrink). */
export interface NodeServices {
  panguMaster: ServiceClient<MasterContract>;
  nuwa: NuwaClient;
  nodeProvider: NodeProvider;
  isRunning(workflowId: string, runId: string): Promise<boolean>;
}

/** Starts and stops the roles of a node, through the launcher (the supervisor process of a local cluster). All methods are idempotent. */
export interface NodeProvider {
  /** Returns `launcher` if the roles are started and ready, or `manual` if there is no launcher and an operator must start them. */
  add(node: { id: string; rack: string }): Promise<NodeManagedBy>;
  /** Returns `launcher` if the roles are stopped for good, or `manual` if an operator must stop them. */
  remove(id: string): Promise<NodeManagedBy>;
  /** Deletes the data of a removed node. In a cluster without a launcher, an operator must do that. */
  deleteData(id: string): Promise<void>;
}
