import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, TLSSocket } from 'node:tls';
import type { Certificate } from './certificate.ts';

export interface MailServer {
  port: number;
  /** Each mail, preceded by its SMTP commands. */
  mails: string[];
  close(): Promise<void>;
}

interface Options {
  address: string;
  /** @default any free one */
  port?: number;
  certificate: Certificate;
  /** `start`: as on port 465. `command`: STARTTLS. */
  tls: 'start' | 'command';
  user: string;
  password: string;
}

/** Takes mail from one user, who logs in over TLS. */
export async function startMailServer({ address, port = 0, certificate, tls, user, password }: Options): Promise<MailServer> {
  const mails: string[] = [];
  const login = Buffer.from(`\0${user}\0${password}`).toString('base64');

  const serve = (socket: Socket, isSafe: boolean, greets: boolean): void => {
    const say = (line: string): void => void socket.write(`${line}\r\n`);
    let rest = '';
    let mail = '';
    let inText = false;
    let mayWrite = false;
    const answer = (line: string): void => {
      if (inText) {
        mail += `${line}\n`;
        if (line !== '.') return;
        inText = false;
        mails.push(mail);
        return say('250 taken');
      }
      if (/^EHLO/.test(line)) return say(isSafe ? '250-here\r\n250 AUTH PLAIN' : '250-here\r\n250 STARTTLS');
      if (line === 'STARTTLS') {
        say('220 go on');
        socket.removeAllListeners('data');
        const secure = new TLSSocket(socket, { isServer: true, ...certificate });
        secure.on('error', () => {});
        return serve(secure, true, false);
      }
      if (line.startsWith('AUTH PLAIN ')) {
        mayWrite = line === `AUTH PLAIN ${login}`;
        return say(mayWrite ? '235 welcome' : '535 5.7.8 wrong password');
      }
      if (line === 'QUIT') return void socket.end('221 bye\r\n');
      if (!mayWrite) return say('530 log in first');
      mail += `${line}\n`;
      inText = line === 'DATA';
      say(inText ? '354 go on' : '250 fine');
    };
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      const lines = (rest + bytes).split('\r\n');
      rest = lines.pop()!;
      for (const line of lines) answer(line);
    });
    if (greets) say('220 here');
  };

  const server: Server =
    tls === 'start'
      ? createTlsServer(certificate, (socket) => serve(socket, true, true))
      : createServer((socket) => serve(socket, false, true));
  server.listen(port, address);
  await once(server, 'listening');
  const close = async (): Promise<void> => {
    server.close();
    await once(server, 'close');
  };
  return { port: (server.address() as AddressInfo).port, mails, close };
}
