/** The slots of connections. FuxiMaster grants them with containers (core/pool/slots.ts), and nodes enforce their limits (tubo/slot-lease.ts). */
import { z } from 'zod';
import { StoredSettings } from './settings-contract.ts';

/** A container with slots. `connections` are keys of `Resources.slots`. */
const slotHolderSchema = z.object({
  container: z.string(),
  connections: z.array(z.string()),
  taskWorkflowId: z.string(),
  quotaGroup: z.string(),
});
export type SlotHolder = z.output<typeof slotHolderSchema>;

/** One entry for each container with slots whose processes may be alive. */
export const storedLeases = new StoredSettings('/fuxi/slots', slotHolderSchema);
