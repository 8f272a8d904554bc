import type { HealingSettings } from '../../core/healing.ts';
import type { MasterContext } from '../context.ts';

/** Shared by the tasks of the control loop (repair, cleanup), which one elected master runs. `healing` reads their settings. */
export interface ControlContext extends MasterContext {
  /** This master's name in the fencing row (fence.ts). */
  readonly holder: string;
  /** Aborts when this master loses control or stops. */
  readonly ending: AbortSignal;
  healing(): Promise<HealingSettings>;
}
