import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Writes the app `hello`, which needs no packages. `status`, and `delayMs` before each answer, are expressions over `url`. */
export async function writeSmallApp(directory: string, { status = '200', delayMs = '0' } = {}): Promise<string> {
  const server = `const { FEITIAN_VERSION: version, PORT } = process.env;
console.log('starts as', version);
require('http').createServer(({ url }, response) => {
  setTimeout(() => response.writeHead(${status}).end(JSON.stringify({ pid: process.pid, version })), ${delayMs});
}).listen(PORT);
`;
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'server.js'), server);
  await writeFile(join(directory, 'package.json'), JSON.stringify({ name: 'hello', scripts: { start: 'node server.js' } }));
  await writeFile(join(directory, 'Procfile'), 'web: node server.js\n');
  return directory;
}
