/** The syntax of one Python requirement (PEP 508): a name, extras, versions or a URL, and an environment marker. */
const NAME = '[A-Za-z0-9](?:[\\w.-]*[A-Za-z0-9])?';
const EXTRAS = `\\[ *${NAME}(?: *, *${NAME})* *\\]`;
const VERSION = '(?:===?|~=|!=|<=?|>=?) *v?\\d[\\w.*+!-]*';
const VERSIONS = `${VERSION}(?: *, *${VERSION})*`;
const REMOTE_URL = '@ *(?:https?|(?:git|hg|svn|bzr)\\+(?:https?|ssh))://[!-~]+';
const MARKER = `; *[a-z("'][\\w .<>=!~()"'*+-]*`;
const REQUIREMENT = new RegExp(`^ *${NAME}(?: *${EXTRAS})?(?: *(?:${VERSIONS}|\\( *${VERSIONS} *\\)|${REMOTE_URL}))? *(?:${MARKER})?$`);

/** pip takes these for files, although they are valid names. */
const FILE_NAME = /^ *[\w.-]+\.(?:whl|zip|tar\.gz|tgz|txt|toml) *$/;

export const isRequirement = (text: string): boolean => REQUIREMENT.test(text) && !FILE_NAME.test(text) && !/ -/.test(text);
