import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

/** Builds the image `debian`, which takes minutes. FEITIAN_TEST_IMAGE names a raw disk of an earlier build instead. */
export async function addDebian({ dir }: TestCluster): Promise<void> {
  const file = process.env.FEITIAN_TEST_IMAGE;
  const { code, stderr } = await feitian(['ecs', 'image', ...(file ? ['add', 'debian', file] : ['build', 'debian']), '--dir', dir]);
  if (code !== 0) throw new Error(stderr);
}
