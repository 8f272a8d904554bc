import { Metadata } from '@grpc/grpc-js';
import type { Client } from '@temporalio/client';
import type { Gate, GateCaller, GateError } from '../../temporal/gate-contract.ts';
import { interceptCalls } from '../../temporal/intercept-calls.ts';
import { METHODS } from '../protocol.ts';

/** A Temporal client for the pages' buttons. The gate checks, stamps and records its calls like those of the caller's own client. */
export const callerClient = (upstream: Client, gate: Gate, caller: GateCaller, signal: AbortSignal): Client =>
  interceptCalls(upstream, async (property, request) => {
    const { name, request: type } = METHODS.get(property[0]!.toUpperCase() + property.slice(1))!;
    // The guards expect a message with the defaults that decoding gives it.
    const message = type.decode(type.encode({ ...request, identity: 'pages' }).finish());
    return await gate.call(caller, name, message, signal).catch(throwAsGrpcError);
  });

function throwAsGrpcError({ code, message, details }: GateError): never {
  const metadata = new Metadata();
  if (details) metadata.set('grpc-status-details-bin', details);
  throw Object.assign(new Error(message), { code, details: message, metadata });
}
