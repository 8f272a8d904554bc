/** Looks up a name that a user has chosen, which may be that of an inherited property such as `constructor`. */
export const ownValue = <Value>(values: Readonly<Record<string, Value>> | undefined, key: string): Value | undefined =>
  values && Object.hasOwn(values, key) ? values[key] : undefined;
