import { connectForBackup, prepareTransaction } from '../../services/archive/connect.ts';

export interface SnapshotExport {
  /** @returns an id for `set transaction snapshot`, which is valid until `end` */
  take(): Promise<string>;
  end(): void;
}

/** Connects in advance, so that taking the snapshot needs only two short statements. */
export async function prepareSnapshot(databaseUrl: string): Promise<SnapshotExport> {
  const client = connectForBackup(databaseUrl);
  const end = (): void => void client.end({ timeout: 0 }).catch(() => {});
  try {
    await client`select 1`;
  } catch (error) {
    end();
    throw error;
  }
  const take = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const transaction = client.begin('isolation level repeatable read read only', async (sql) => {
        const [exported] = await sql<{ snapshot: string }[]>`select pg_export_snapshot() as snapshot`;
        await prepareTransaction(sql); // an idle-in-transaction timeout would end the snapshot
        resolve(exported!.snapshot);
        // Keep the transaction open until the connection closes.
        await new Promise(() => {});
      });
      transaction.catch(reject);
    });
  return { take, end };
}
