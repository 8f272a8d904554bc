import type { Dashboard, Panel } from '@grafana/grafana-foundation-sdk/dashboard';

/** All queries of a finished dashboard, with the titles of their panels. */
export function queriesOf({ panels = [] }: Dashboard): { panel: string; expression: string }[] {
  return panels.flatMap((panel) => {
    const { title = '', targets = [] } = panel as Panel;
    return targets.map((target) => ({ panel: title, expression: (target as unknown as { expr: string }).expr }));
  });
}
