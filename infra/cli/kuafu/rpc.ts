import { writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { MethodDescription, ServiceDescription } from '../../../services/kuafu/reflection-contract.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { readInput, readTextInput } from '../../terminal/read-input.ts';
import { renderTable } from '../../terminal/table.ts';
import { durationOption } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { callByName, describeServices, formatReply, parseMethod, parseRequest, withRpcClient } from './rpc-calls.ts';

const ADDRESS_HELP = `
<address> is host:port, tcp://host:port, tls://host:port, nuwa://<cluster>/<service>/ (any instance) or
nuwa://<cluster>/<service>/<instance>. Names are looked up in the cluster of --dir.`;

/** `feitian rpc`: lists the methods of a server, and calls them by hand. */
export function register(program: Command): void {
  const rpc = program.command('rpc').description('list the methods of servers, and call them by hand');

  verb(
    rpc,
    'ls <address> [what]',
    'list the services of a server and their methods; [what] is a <service> or <service>.<method>',
    'feitian rpc ls nuwa://local/pangu-master/',
    'feitian rpc ls 127.0.0.1:20500 nuwa.get',
  )
    .addHelpText('after', `${ADDRESS_HELP}\nFor a single method it prints the JSON schemas; --json prints the schemas of all.`)
    .answer(async (address: string, what: string | undefined, options: VerbOptions) => {
      const services = await withRpcClient(options.dir, address, (kuafu, at) => describeServices(kuafu, at, undefined));
      const chosen = what === undefined ? services : selectMethods(services, what);
      if (options.json) return printJson({ services: chosen });
      const [only] = chosen;
      if (what !== undefined && only!.name !== what) printJson(only!.methods[0]);
      else print(table(chosen));
    });

  verb(
    rpc,
    'call <address> <method> [json]',
    'call <service>.<method> with a request (default {}; - reads it from standard input) and print the reply',
    'feitian rpc call nuwa://local/pangu-master/ pangu-master.stat \'{"path": "/books"}\'',
    'feitian rpc call 127.0.0.1:20500 nuwa.status',
    'feitian rpc call 127.0.0.1:20500 kuafu.health',
  )
    .addHelpText(
      'after',
      `${ADDRESS_HELP}\nOnly the server checks the request. Bytes are written as {"$base64": "…"} in requests and replies.`,
    )
    .option('--attachment <file>', 'send the bytes of this file with the request')
    .option('--out <file>', 'write the attachment of the reply to this file')
    .addOption(durationOption('--timeout <time>', 'how long to wait', '10s'))
    .answer(async (address: string, method: string, json: string | undefined, { timeout: timeoutMs, ...options }: CallVerbOptions) => {
      const names = parseMethod(method);
      const request = parseRequest(json === '-' ? await readTextInput('-') : (json ?? '{}'));
      const attachment = options.attachment === undefined ? undefined : await readInput(options.attachment);
      const reply = await withRpcClient(options.dir, address, (kuafu, at) =>
        callByName(kuafu, at, names, request, { timeoutMs, attachment }),
      );
      if (options.out !== undefined && reply.attachment.length === 0)
        process.stderr.write(`feitian: the reply has no attachment, ${options.out} was not written\n`);
      else if (options.out !== undefined) await writeFile(options.out, reply.attachment);
      else if (reply.attachment.length > 0)
        process.stderr.write(`feitian: the reply has an attachment of ${reply.attachment.length} bytes; save it with --out <file>\n`);
      if (reply.body !== undefined) printJson(formatReply(reply.body));
    });
}

interface CallVerbOptions extends VerbOptions {
  attachment?: string;
  out?: string;
  timeout: number;
}

/** Returns one service, or one service with only the named method. */
function selectMethods(services: readonly ServiceDescription[], what: string): ServiceDescription[] {
  const service = services.find(({ name }) => name === what);
  if (service) return [service];
  for (const { name, methods } of services) {
    const method = methods.find((each) => `${name}.${each.name}` === what);
    if (method) return [{ name, methods: [method] }];
  }
  throw new UsageError(`there is no ${what}; the server has: ${services.map(({ name }) => name).join(', ')}`);
}

function table(services: readonly ServiceDescription[]): string {
  const rows = services.flatMap(({ name, methods }) => methods.map((method) => row(name, method)));
  return renderTable(['method', 'kind', 'access', 'again'], rows);
}

function row(service: string, { name, kind, access, idempotent }: MethodDescription): string[] {
  return [`${service}.${name}`, kind, access ?? 'nobody', idempotent ? 'yes' : '-'];
}
