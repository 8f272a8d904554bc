/** Helpers that declare a metric in one line (see metrics.ts). Pure, so that dashboards and workflows can import the declarations. */

type Name = `feitian_${string}`;

const declare =
  <const Kind extends 'counter' | 'gauge' | 'histogram'>(kind: Kind) =>
  <const N extends Name, const Labels extends readonly string[]>(name: N, help: string, ...labels: Labels) =>
    ({ kind, name, help, labels }) as const;

export const counter = declare('counter');
export const gauge = declare('gauge');
export const histogram = declare('histogram');
