const TIME_PATTERN = String.raw`:[0-5]\d:[0-5]\d(\.\d{1,6})?`;
/** The texts that the types stored as text accept without change, as regular expressions that JavaScript and Python read alike. */
export const TEXT_PATTERNS: Readonly<Record<string, string>> = {
  BIGNUM: String.raw`0|-?[1-9]\d*`,
  BIT: '[01]+',
  INTERVAL: String.raw`(?=.)(-?\d{1,9} years? ?)?(-?\d\d? months? ?)?(-?\d{1,10} days? ?)?(-?\d{2,10}${TIME_PATTERN})?`,
  'TIME WITH TIME ZONE': String.raw`(([01]\d|2[0-3])${TIME_PATTERN}|24:00:00)[+-](0\d|1[0-5])(:[0-5]\d){0,2}`,
};
