/**
 * Pangu's directory for local files that clients upload ("lend") for their queries. Each upload has a subdirectory with a secret name, which only the
 * client learns. Knowing the path grants read access, and wildcards can't discover it.
 */
export const LENT_DIRECTORY = '/.odps/lent';
