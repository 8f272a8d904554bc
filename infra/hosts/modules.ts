import { admit } from './admit.ts';
import type { AgentModule } from './agent-context.ts';
import { controllerModule } from './controller.ts';
import { keysModule } from './keys/host-keys.ts';

export const AGENT_MODULES: readonly AgentModule[] = [keysModule(admit), controllerModule];
