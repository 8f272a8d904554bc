// A plain node:net server: node server.mjs PORT. The first byte of a connection selects echo (E), sink (S) or source (D).
// For a sink or source, the next eight bytes give the length.
import net from 'node:net';

const BLOCK = Buffer.alloc(1 << 20, 7);

function echo(socket, first) {
  if (first.length > 1) socket.write(first.subarray(1));
  socket.on('data', (bytes) => socket.write(bytes));
}

function sink(socket, first) {
  let left = Number(first.readBigUInt64LE(1)) - (first.length - 9);
  socket.on('data', (bytes) => {
    left -= bytes.length;
    if (left <= 0) socket.end('k');
  });
}

function source(socket, first) {
  let left = Number(first.readBigUInt64LE(1));
  const send = () => {
    while (left > 0) {
      left -= BLOCK.length;
      if (!socket.write(BLOCK)) return socket.once('drain', send);
    }
    socket.end();
  };
  send();
}

const MODES = { E: echo, S: sink, D: source };

net
  .createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {});
    socket.once('data', (first) => MODES[String.fromCharCode(first[0])](socket, first));
  })
  .listen(Number(process.argv[2]), '127.0.0.1', () => console.log('listening'));
