import { installScript } from '../../libraries/core/install-script.ts';
import { APP_DIRECTORY } from '../contract.ts';

export interface PackageLimits {
  entries: number;
  unpackedBytes: number;
}

/** Generates the build's shell script, which runs `steps` in the app's directory. The package goes to stdout, other output to the job's log. */
export function buildScript(steps: readonly string[], limits: PackageLimits): string {
  return `set -eu
exec 3>&1 >&2
# npm and pip keep downloads in the home directory, which a sandboxed job may not write to.
export TMPDIR="\${TMPDIR:-/tmp}"
[ -w "\${HOME:-}" ] || export HOME="$TMPDIR"
# Runtimes that earlier steps install for later ones.
export PATH="$PWD/.ace/node/bin:$PWD/.ace/python-home/bin:$PATH"
# uv refuses some old packages that pip accepts.
export FEITIAN_RETRY_WITH_PIP=1
# pyenv gives no Python at all where it lacks the version that this file names.
[ ! -f .python-version ] || python3 --version > /dev/null 2>&1 || rm .python-version

${installScript(steps, APP_DIRECTORY)}
rm -rf node_modules/.cache .next/cache .ace/build.sh
files=$(find . | wc -l)
kilobytes=$(du -sk . | cut -f 1)
if [ "$files" -gt ${limits.entries} ] || [ "$kilobytes" -gt ${Math.floor(limits.unpackedBytes / 1024)} ]; then
  echo "The app has $((files)) files and $((kilobytes / 1024)) MB with its packages. At most ${limits.entries} files and ${Math.floor(limits.unpackedBytes / 1024 ** 2)} MB fit. The largest directories, in KB:"
  du -k . | sort -rn | sed -n 2,9p
  exit 1
fi
echo "$ pack $((files)) files, $((kilobytes / 1024)) MB"
# macOS would add files with the attributes of each file.
COPYFILE_DISABLE=1 tar -czf - . >&3
`;
}
