/** The user of a job whose document names none. */
export const NO_USER = 'default';

/** The user that jobs of a Zhongkui identity count for: `user/alice` becomes `alice`. */
export const userOfIdentity = (name: string): string => name.replace(/^user\//, '');

export const isUserOf = (identityName: string, user: unknown): boolean => user !== NO_USER && userOfIdentity(identityName) === user;
