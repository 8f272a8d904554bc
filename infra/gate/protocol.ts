/** The gRPC methods that this version of Temporal's SDK knows. The gate passes on no others, and no fields that it can't read. */
import proto from '@temporalio/proto';
import type { Root, Type } from 'protobufjs';

const SERVICES = {
  workflowService: 'temporal.api.workflowservice.v1.WorkflowService',
  operatorService: 'temporal.api.operatorservice.v1.OperatorService',
  healthService: 'grpc.health.v1.Health',
} as const;

export interface GrpcMethod {
  /** Such as `StartWorkflowExecution`. */
  name: string;
  path: string;
  /** Where a `Connection` has it. */
  service: keyof typeof SERVICES;
  property: string;
  request: Type;
  response: Type;
}

const ALL: GrpcMethod[] = Object.entries(SERVICES).flatMap(([service, fullName]) => {
  const declared = (proto as unknown as Root).lookupService(fullName);
  return declared.methodsArray
    .filter(({ responseStream }) => !responseStream)
    .map(({ name, requestType, responseType }) => ({
      name,
      path: `/${fullName}/${name}`,
      service: service as GrpcMethod['service'],
      property: name[0]!.toLowerCase() + name.slice(1),
      request: declared.lookupType(requestType),
      response: declared.lookupType(responseType),
    }));
});

export const METHODS: ReadonlyMap<string, GrpcMethod> = new Map(ALL.map((method) => [method.name, method]));
export const METHODS_BY_PATH: ReadonlyMap<string, GrpcMethod> = new Map(ALL.map((method) => [method.path, method]));
