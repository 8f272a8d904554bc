import type { RepairSettings } from '../../core/repair-settings.ts';
import type { MasterContext } from '../context.ts';

/** Shared by the tasks of the control loop (repair, cleanup), which one elected master runs. */
export interface ControlContext extends MasterContext {
  /** The name under which this master holds the leadership in the database, for fencing (fence.ts). */
  readonly holder: string;
  /** Aborts when this master loses control or stops. */
  readonly ending: AbortSignal;
  repairSettings(): Promise<RepairSettings>;
}
