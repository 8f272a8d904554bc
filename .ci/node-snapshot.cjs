/** The entry point of the snapshot for node-with-snapshot.cc. It undoes what programs could notice of it. */
const { Console } = console;

require('node:v8').startupSnapshot.addDeserializeCallback(() => {
  process.execArgv.shift();
  console.Console = Console; // Node clears it when it writes a snapshot.
});
