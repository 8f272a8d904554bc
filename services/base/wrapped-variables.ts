/**
 * Carries a program's own variables through the programs that set up its sandbox. Those run as root, so they must not act on a variable such as
 * `LD_PRELOAD`, and arguments would show secrets in the process list. So the variables travel under other names, and a shell that already runs as the
 * program's user gives them their real ones.
 */

const NAME = /^[A-Za-z_]\w*$/;

export function wrapVariables(env: Readonly<Record<string, string>> = {}): Record<string, string> {
  const names = Object.keys(env).filter((name) => NAME.test(name));
  if (names.length === 0) return {};
  return { FEITIAN_WRAPPED: names.join(' '), ...Object.fromEntries(names.map((name) => [`FEITIAN_WRAPPED_${name}`, env[name]!])) };
}

/** The end of a shell script: restores the variables, and replaces the shell by the program in its arguments. */
export const UNWRAP_AND_EXEC = String.raw`for feitian_name in $FEITIAN_WRAPPED; do
  eval "export $feitian_name=\"\$FEITIAN_WRAPPED_$feitian_name\"; unset FEITIAN_WRAPPED_$feitian_name"
done
unset FEITIAN_WRAPPED
exec "$@"`;
