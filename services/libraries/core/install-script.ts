/** With `--prefix`, npm would look for its global settings there, and miss the node's registry and certificates. */
const KEEP_NPM_SETTINGS = 'export npm_config_globalconfig="$(cd / && npm config get globalconfig)"';

/** The shell commands that run install steps, for jobs and for the builds of apps. Each step is printed first. `directory` is that of the steps. */
export function installScript(steps: readonly string[], directory: string): string {
  return `export npm_config_update_notifier=false npm_config_fund=false npm_config_audit=false PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
# Tools that earlier steps install for later ones.
export PATH="$PWD/${directory}/tools/node_modules/.bin:$PATH"
# Yarn would leave the packages in archives that only Yarn can load.
export YARN_NODE_LINKER=node-modules YARN_ENABLE_TELEMETRY=0
# Packages with native modules build or fetch them when they are installed. Newer versions of npm and pnpm leave that out, unless the project says for which.
! command -v grep > /dev/null || grep -Eqs 'allowScripts|allowBuilds|BuiltDependencies' package.json pnpm-workspace.yaml ||
  export npm_config_dangerously_allow_all_scripts=true npm_config_dangerously_allow_all_builds=true pnpm_config_dangerously_allow_all_builds=true
# npm warns of this setting of pnpm.
npm() (unset npm_config_dangerously_allow_all_builds; exec npm "$@")
${steps.some((step) => step.startsWith('npm install --prefix')) ? KEEP_NPM_SETTINGS : ''}
${steps.map((step) => `echo '$ ${step.replaceAll("'", `'\\''`)}'\n${step}`).join('\n')}
`;
}
