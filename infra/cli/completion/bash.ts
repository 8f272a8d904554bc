import type { CompletionContext } from './contexts.ts';

const namesOf = (words: readonly { name: string }[]): string => words.map(({ name }) => name).join(' ');

/** Builds the bash completion script. It avoids associative arrays, which macOS's bash 3.2 lacks, and falls back to file names. */
export function bashScript(contexts: readonly CompletionContext[]): string {
  const cases = contexts.map(({ path, verbs, options }) => `    '${path}') verbs='${namesOf(verbs)}' options='${namesOf(options)}' ;;`);
  return `# feitian completion for bash. In ~/.bashrc: source <(feitian completion bash)
_feitian_at() {
  case "$1" in
${cases.join('\n')}
  esac
}
_feitian() {
  local current=\${COMP_WORDS[COMP_CWORD]} here='' word verbs options
  _feitian_at ''
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case " $verbs " in *" $word "*)
      here="\${here:+$here }$word"
      _feitian_at "$here"
    esac
  done
  case "$current" in
    -*) COMPREPLY=($(compgen -W "$options" -- "$current")) ;;
    *) COMPREPLY=($(compgen -W "$verbs" -- "$current")) ;;
  esac
}
complete -o default -F _feitian feitian
`;
}
