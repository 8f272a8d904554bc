import type { Role } from '../../services/roles/contract.ts';
import { endpointSettings } from '../settings.ts';

/** For `npm run docs`: generates a role's entry in infra/compose.yaml. Only for roles that need nothing but the cluster. */
export function describeContainer({ name, about, needs, endpoint }: Role): string {
  const environment = needs.database ? '[*environment, *database]' : '*environment';
  const address = endpoint ? [`      ${endpointSettings(endpoint).listen.variable}: 0.0.0.0:${endpoint.port}`] : [];
  return [
    `  # ${about}`,
    `  ${name}:`,
    '    <<: *role',
    `    command: [run, ${name}]`,
    '    environment:',
    `      <<: ${environment}`,
    `      FEITIAN_IDENTITY: /keys/services/${name}.pem`,
    ...address,
    ...(endpoint ? [`    ports: ["127.0.0.1:${endpoint.port}:${endpoint.port}"]`] : []),
  ].join('\n');
}
