/**
 * Make and Snakemake compare the modification times of files that they never open. So an upload can have a *file order*: which of its files are older
 * than which. Nodes give their copies made-up times in that order, so that nothing else of the real times reaches a result.
 *
 * The name of such an upload has a *checkout id* in place of its digest: `<digest of the contents>_<hash of the order>`, and then `_clone` for a fresh
 * clone. No node can observe `stat`. So a task that may compare times depends on the whole id, and any other task ignores it.
 */

const CHECKOUT_ID = /([0-9a-f]{64})_[0-9a-f]{16}(_clone)?/;
const ORDER_HASH_LENGTH = 16;

export const makeCheckoutId = (digest: string, orderHash: string, isClone: boolean): string =>
  `${digest}_${orderHash.slice(0, ORDER_HASH_LENGTH)}${isClone ? '_clone' : ''}`;

export const checkoutIdIn = (text: string | undefined): string | undefined => CHECKOUT_ID.exec(text ?? '')?.[0];

/** Replaces each checkout id by the digest of its contents. */
export const withoutOrder = (text: string): string => text.replace(new RegExp(CHECKOUT_ID, 'g'), '$1');

export const isFreshClone = (checkoutId: string): boolean => checkoutId.endsWith('_clone');

/** Whether a result for the `earlier` checkout id serves the `present` one. The times of a fresh clone are accidental, so only its contents count. */
export const isSameCheckout = (earlier = '', present = ''): boolean =>
  isFreshClone(present) ? withoutOrder(earlier) === withoutOrder(present) : earlier === present;

const YEAR_1990_SECONDS = 631_152_000;
/** The resolution of a zip archive. */
const STEP_SECONDS = 2;

/**
 * The time of a copy. It is before 1999, so that a task's inputs are newer. It varies with the contents, because some caches take a file with the same
 * path, size and time to be unchanged.
 */
export const timeOfRank = (checkoutId: string, rank: number): Date =>
  new Date((YEAR_1990_SECONDS + Number.parseInt(checkoutId.slice(0, 7), 16) + rank * STEP_SECONDS) * 1_000);

export const BUILD_FILE =
  /(^|\/)(((gnu)?make|snake|rake|task|mage|jake|mk|tup|jam)file(\.\w+)?|pom\.xml|build\.xml)$|\.(mk|mak|make|smk|snakefile|ninja|tsbuildinfo)$/i;

/** How scripts ask for a modification time. */
export const TIME_QUERY = /\b(st_|get)?mtime(Ms|Ns|_ns)?\b|\s-(nt|ot|newer)\s|\bls\s+-[a-zA-Z1]*t|\bstat\s.*%[Yym]/;

/** A build tool can have its rules built in, or in a file of any name. */
export const commandComparesTimes = (words: readonly unknown[]): boolean =>
  [TIME_QUERY, /(?<![\w.-])(g?make|snakemake|ninja|rake)(?![\w./-])/].some((pattern) => pattern.test(words.join(' ')));

/** Snakemake's records of how it has made each output. A clone lacks them, so they count as a part of the order, and not as files. */
export const BUILD_RECORD = /(^|\/)\.snakemake\/(metadata|incomplete)\//;
