import { createHmac, randomBytes } from 'node:crypto';
import type { SqlUser } from '../session-contract.ts';
import { ByteReader } from './byte-reader.ts';
import { readClientMessage } from './client-messages.ts';
import type { Inbox } from './inbox.ts';
import type { Outbox } from './outbox.ts';
import { PostgresError } from './postgres-error.ts';
import { checkScramProof, SCRAM, scramChallenge } from './scram.ts';
import { writeMessage } from './server-messages.ts';

/** A user, with the password (`secret`) to verify against. */
export type FoundUser = SqlUser & { readonly secret: string };
export type FindUser = (name: string) => Promise<FoundUser | undefined>;

const MESSAGE_BYTES_MAX = 10_000;
/** Subtypes of the Authentication message. */
const [SASL, SASL_CONTINUE, SASL_FINAL, OK] = [10, 11, 12, 0];

/** Key for deriving salts. Each name gets a stable salt whether or not the user exists, which prevents user enumeration. */
const saltKey = randomBytes(32);

/** Runs SCRAM authentication with a Postgres client, over the connection's incoming and outgoing messages. @returns undefined if it disconnected */
export async function authenticate(name: string, findUser: FindUser, inbox: Inbox, outbox: Outbox): Promise<SqlUser | undefined> {
  const send = (code: number, write: () => void = () => {}): Promise<void> => {
    writeMessage(outbox, 'R', () => {
      outbox.int32(code);
      write();
    });
    return outbox.flush();
  };
  const receive = async (): Promise<Buffer | undefined> => {
    const frame = await inbox.next(true, MESSAGE_BYTES_MAX);
    const message = frame && readClientMessage(frame.type, frame.body);
    if (message && message.kind !== 'password') throw new PostgresError('protocolViolation', 'the client must prove its password first');
    return message?.body;
  };

  await send(SASL, () => {
    outbox.cString(SCRAM);
    outbox.int8(0);
  });
  const first = await receive();
  if (!first) return undefined;
  const reader = new ByteReader(first);
  if (reader.cString() !== SCRAM) throw new PostgresError('protocolViolation', `only ${SCRAM} is supported`);
  const salt = createHmac('sha256', saltKey).update(name).digest().subarray(0, 16);
  const challenge = scramChallenge(reader.bytes(reader.int32()).toString(), randomBytes(18).toString('base64'), salt);
  await send(SASL_CONTINUE, () => outbox.text(challenge.message));
  const last = await receive();
  if (!last) return undefined;

  const user = await findUser(name);
  const proof = await checkScramProof(last.toString(), challenge, user?.secret ?? randomBytes(32).toString('hex'));
  if (!user || !proof) throw new PostgresError('invalidPassword', `password authentication failed for user "${name}"`);
  await send(SASL_FINAL, () => outbox.text(proof));
  await send(OK);
  return user;
}
