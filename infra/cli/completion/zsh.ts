import type { CompletionContext, Word } from './contexts.ts';

const quoted = ({ name, description }: Word): string => `'${`${name}:${description}`.replaceAll("'", `'\\''`)}'`;

/** Builds the zsh completion script. Each context is a command, such as `fs ls`, with the subcommands and options that may follow it. */
export function zshScript(contexts: readonly CompletionContext[]): string {
  const cases = contexts.map(
    ({ path, verbs, options }) => `    '${path}')
      verbs=(${verbs.map(quoted).join(' ')})
      options=(${options.map(quoted).join(' ')}) ;;`,
  );
  return `#compdef feitian
# feitian completion for zsh. In ~/.zshrc, after compinit: source <(feitian completion zsh)
_feitian_at() {
  case "$1" in
${cases.join('\n')}
  esac
}
_feitian() {
  local here='' word
  local -a verbs options
  _feitian_at ''
  for word in "\${(@)words[2,CURRENT-1]}"; do
    if (( \${verbs[(I)$word:*]} )); then
      here="\${here:+$here }$word"
      _feitian_at "$here"
    fi
  done
  if [[ $PREFIX == -* ]]; then _describe -o option options
  elif (( $#verbs )); then _describe verb verbs
  else _files
  fi
}
compdef _feitian feitian
`;
}
