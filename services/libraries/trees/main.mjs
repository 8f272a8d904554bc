/** Runs one operation of `tree-process.ts`. Its options and its answer are messages, and an archive is standard input or output. */
const OPERATIONS = {
  adopt: './seal.mjs',
  addBytecode: './seal.mjs',
  linkWorkspace: './link-workspace.mjs',
  pack: './archive.mjs',
  unpack: './archive.mjs',
};

process.once('message', async ({ name, options }) => {
  let answer;
  try {
    answer = { value: await (await import(OPERATIONS[name]))[name](options) };
  } catch ({ message, code, syscall }) {
    answer = { error: { message, code, syscall } };
  }
  process.send(answer, () => process.exit());
});
