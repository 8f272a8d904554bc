// Prints the MB/s of a download from server.mjs: node client.mjs PORT MIB. Small echoes and an upload warm up both processes first.
import { once } from 'node:events';
import net from 'node:net';

const [port, mib] = process.argv.slice(2).map(Number);
const BLOCK = Buffer.alloc(1 << 20, 7);
const FRAME = Buffer.alloc(104, 1);
const ECHO_MS = 2_500;

async function open(mode) {
  const socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
  await once(socket, 'connect');
  const header = Buffer.alloc(9);
  header.write(mode);
  header.writeBigUInt64LE(BigInt(mib * BLOCK.length), 1);
  socket.write(header);
  return socket;
}

for (const inFlight of [1, 64, 512]) {
  const socket = await open('E');
  socket.on('data', (bytes) => socket.write(bytes));
  socket.write(Buffer.concat(Array(inFlight).fill(FRAME)));
  await new Promise((resolve) => setTimeout(resolve, ECHO_MS));
  socket.destroy();
}

const upload = await open('S');
const received = once(upload, 'data');
for (let i = 0; i < mib; i++) if (!upload.write(BLOCK)) await once(upload, 'drain');
await received;

const download = await open('D');
const startedMs = performance.now();
download.resume();
await once(download, 'end');
console.log(String(Math.round(download.bytesRead / 1e3 / (performance.now() - startedMs))));
