/** Uses colours only on a terminal, or when FORCE_COLOR is set. picocolors alone would also use them in CI, where output goes to a file. */
import picocolors from 'picocolors';

const { FORCE_COLOR } = process.env;
const forced = FORCE_COLOR !== undefined && FORCE_COLOR !== '' && FORCE_COLOR !== '0';

export const colors = picocolors.createColors(picocolors.isColorSupported && (forced || process.stdout.isTTY === true));
