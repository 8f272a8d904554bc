import type { Healing } from '../../core/healing.ts';
import type { MasterContext } from '../context.ts';

/** Shared by all tasks of the master that runs the control loop. */
export interface ControlContext extends MasterContext {
  /** This master's name in the fencing row (fence.ts). */
  readonly holder: string;
  /** Aborts when this master loses control or stops. */
  readonly ending: AbortSignal;
  healing(): Promise<Healing>;
}
