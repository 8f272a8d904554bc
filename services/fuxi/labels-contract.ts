/** The label of nodes of version 0.4 or later. A task selects it if an earlier node would ignore one of its fields. */
export const NODE_LABEL_0_4 = { 'feitian.0-4': 'on' } as const;

/** The label of nodes of version 0.6 or later. A task selects it if an earlier node would misread its plan. */
export const NODE_LABEL_0_6 = { 'feitian.0-6': 'on' } as const;

/** The label of nodes that read sheets as typed CSV. An earlier node would misread a plan with workbooks or zip files. */
export const ARCHIVES_NODE_LABEL = { 'feitian.archives': 'on' } as const;

/** The label of nodes that honour a mirror's `types` and `invalid`. */
export const COPY_TYPES_NODE_LABEL = { 'feitian.copy-types': 'on' } as const;

/** The label of nodes that give a task its private database. */
export const DUCKDB_NODE_LABEL = { 'feitian.duckdb': 'on' } as const;

/** The label of nodes that compare a load with its table. */
export const DIFFERENCES_NODE_LABEL = { 'feitian.differences': 'on' } as const;

/** The label of nodes that can make a segment of the call cache from a journal. */
export const CALL_CACHE_NODE_LABEL = { 'feitian.call-cache': 'on' } as const;

/** The label of nodes that list the changed keys of a query with `cache.by`. */
export const KEYED_QUERIES_NODE_LABEL = { 'feitian.keyed-queries': 'on' } as const;

/** The label of a compute host's node. It runs only jobs, stores nothing that lasts, and may vanish at any time. */
export const COMPUTE_NODE_LABEL = { 'feitian.compute': 'on' } as const;

export const isComputeNode = (labels: Readonly<Record<string, string>> | undefined): boolean => labels?.['feitian.compute'] === 'on';

/** The same question, for the attributes of a Tubo's registration. */
export const isComputeRegistration = (attributes: Readonly<Record<string, unknown>>): boolean =>
  attributes['label.feitian.compute'] === 'on';

/** Leaves out the labels that Feitian sets itself, such as those of this file. */
export const withoutInternalLabels = (labels: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !name.startsWith('feitian.')));

/** Each node has these. */
export const VERSION_NODE_LABELS = {
  ...NODE_LABEL_0_4,
  ...NODE_LABEL_0_6,
  ...ARCHIVES_NODE_LABEL,
  ...COPY_TYPES_NODE_LABEL,
  ...DUCKDB_NODE_LABEL,
  ...DIFFERENCES_NODE_LABEL,
  ...CALL_CACHE_NODE_LABEL,
  ...KEYED_QUERIES_NODE_LABEL,
};
