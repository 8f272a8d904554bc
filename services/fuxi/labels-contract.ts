/** The label of nodes of version 0.4 or later. A task selects it if an earlier node would ignore one of its fields. */
export const NODE_LABEL_0_4 = { 'feitian.0-4': 'on' } as const;
