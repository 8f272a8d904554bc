/** Faults that jobs once had, as edits of the bundled workflows. The simulation must find each. */

interface Fault {
  from: RegExp;
  to: string;
  /** What the simulation says. */
  finding: RegExp;
}

export const FAULTS: Record<string, Fault> = {
  "a job that is being cancelled skips its clean-up when FuxiMaster's resync comes": {
    from: /[\w.]*CancellationScope\.nonCancellable\(\(\)=>(masters\.resync\(epoch\))\)/,
    to: '$1',
    finding: /without its clean-up|ends before its child|ends without returning/,
  },
  "a task that ends does not answer FuxiMaster's resync": {
    from: /while\(this\.#owesExchange /,
    to: 'while(false ',
    finding: /gets no answer/,
  },
  'a failed run can be retried twice': {
    from: /if \(claim\) steps\.push/,
    to: 'if (false) steps.push',
    finding: /published already/,
  },
};

export function withFault(bundle: string, name: string): string {
  const { from, to } = FAULTS[name]!;
  if (!from.test(bundle)) throw new Error(`the workflows no longer have ${from}`);
  return bundle.replace(from, to);
}
