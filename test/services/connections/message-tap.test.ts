import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { MessageTap } from '../../../services/connections/postgres/message-tap.ts';

const message = (type: string, body: string): string => `${type}\0\0\0${String.fromCharCode(body.length + 4)}${body}`;

test('the rows of COPY are told from other messages, wherever the blocks end', () => {
  const description = message('T', '\0\x01id\0\0\0\0\0\0\0\0\0\0\x17\0\x04\0\0\0\x09\0\0');
  const [notice, end] = [message('N', 'Mhello\0\0'), message('C', 'COPY 2\0')];
  const traffic = [description, message('H', '\0\0\0'), message('d', 'one\n'), notice, message('d', 'two\n'), message('c', ''), end].join(
    '',
  );
  for (let size = 1; size <= traffic.length; size++) {
    const [socket, rows] = [new EventEmitter(), new PassThrough()];
    const tap = new MessageTap(socket as Socket);
    tap.copyTarget = (block) => rows.write(block);
    for (let at = 0; at < traffic.length; at += size) socket.emit('data', Buffer.from(traffic.slice(at, at + size)));
    expect(String(rows.read())).toBe('one\ntwo\n');
    expect(String(tap.read())).toBe(description + notice + end);
    expect(tap.fields).toEqual([{ name: 'id', typeId: 23, modifier: 9 }]);
  }
});
