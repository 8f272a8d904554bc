export interface PackageLimits {
  entries: number;
  unpackedBytes: number;
}

/** Generates the build's shell script, which runs `steps` in the app's directory. The package goes to stdout, other output to the job's log. */
export function buildScript(steps: readonly string[], limits: PackageLimits): string {
  return `set -eu
exec 3>&1 >&2
export npm_config_update_notifier=false npm_config_fund=false npm_config_audit=false PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
# npm and pip keep downloads in the home directory, which a sandboxed job may not write to.
export TMPDIR="\${TMPDIR:-/tmp}"
[ -w "\${HOME:-}" ] || export HOME="$TMPDIR"
# Tools that earlier steps install for later ones.
export PATH="$PWD/.ace/tools/node_modules/.bin:$PWD/.ace/node/bin:$PWD/.ace/python-home/bin:$PATH"
# Yarn would leave the packages in archives that only Yarn can load.
export YARN_NODE_LINKER=node-modules YARN_ENABLE_TELEMETRY=0
# Packages with native modules build or fetch them when they are installed. Newer versions of npm and pnpm leave that out, unless the project says for which.
grep -Eqs 'allowScripts|allowBuilds|BuiltDependencies' package.json pnpm-workspace.yaml ||
  export npm_config_dangerously_allow_all_scripts=true npm_config_dangerously_allow_all_builds=true pnpm_config_dangerously_allow_all_builds=true
# pyenv gives no Python at all where it lacks the version that this file names.
[ ! -f .python-version ] || python3 --version > /dev/null 2>&1 || rm .python-version

${steps.map((step) => `echo '$ ${step.replaceAll("'", `'\\''`)}'\n${step}`).join('\n')}

# The shebangs of installed Python scripts name this node's Python; make them portable.
for program in .ace/python/bin/* .ace/project/bin/* .ace/server/bin/*; do
  [ -f "$program" ] || continue
  sed '1s|^#!.*python.*|#!/usr/bin/env python3|' "$program" > .ace/program
  cat .ace/program > "$program"
done

rm -rf .ace/program node_modules/.cache .next/cache .ace/build.sh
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
