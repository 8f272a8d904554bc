export const LEVEL_LABEL = 'feitian.level';

/** What a node of this release can do. A job gets containers only on nodes of at least its worker's level. Raise it with each release. */
export const NODE_LEVEL = { [LEVEL_LABEL]: '6' } as const;

/** The label of a compute host's node. It runs only jobs, stores nothing that lasts, and may vanish at any time. */
export const COMPUTE_NODE_LABEL = { 'feitian.compute': 'on' } as const;

export const isComputeNode = (labels: Readonly<Record<string, string>> | undefined): boolean => labels?.['feitian.compute'] === 'on';

/** The same question, for the attributes of a Tubo's registration. */
export const isComputeRegistration = (attributes: Readonly<Record<string, unknown>>): boolean =>
  attributes['label.feitian.compute'] === 'on';

/** Leaves out the labels that Feitian sets itself, such as those of this file. */
export const withoutInternalLabels = (labels: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !name.startsWith('feitian.')));
