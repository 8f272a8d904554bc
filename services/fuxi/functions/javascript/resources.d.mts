export interface Tracked {
  /** Node's name, such as `Timeout` or `TCPWRAP`. */
  type: string;
  delayMs?: number;
  repeats?: boolean;
}

export function trackResources(isWanted?: () => boolean): void;
export function resourcesOf(kind: 'request' | 'handle' | 'timer'): Tracked[];
export function countActive(timers: Tracked[]): number;
