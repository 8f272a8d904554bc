import type { CompletionContext } from './contexts.ts';

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;

/** Builds the fish completion script. Each context is a command, such as `fs ls`, with the subcommands and options that may follow it. */
export function fishScript(contexts: readonly CompletionContext[]): string {
  const lines = contexts.flatMap(({ path, verbs, options }) => {
    const at = `complete -c feitian -n ${quoted(`__feitian_at ${quoted(path)}`)}`;
    return [
      ...verbs.map(({ name, description }) => `${at} -f -a ${name} -d ${quoted(description)}`),
      ...options.map(
        ({ name, description, takesValue }) => `${at} -l ${name.slice(2)}${takesValue ? ' -r' : ''} -d ${quoted(description)}`,
      ),
    ];
  });
  return `# feitian completion for fish: feitian completion fish > ~/.config/fish/completions/feitian.fish
set -g __feitian_places ${contexts.map(({ path }) => quoted(path)).join(' ')}
function __feitian_at
  set -l here ''
  for word in (commandline -opc)[2..-1]
    set -l next (string trim -- "$here $word")
    contains -- "$next" $__feitian_places; and set here $next
  end
  test "$here" = "$argv[1]"
end
${lines.join('\n')}
`;
}
