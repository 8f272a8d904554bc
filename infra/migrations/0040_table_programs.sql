ALTER TABLE "odps"."tables" ADD COLUMN "programs" jsonb;--> statement-breakpoint
-- Finds the tables that jobs have created. Only a job makes a table's directory or lineage record in the transaction that creates the table, which
-- gives them the same time. Only a job pins a first version, or leaves its types provisional.
UPDATE odps.tables t SET programs = '[]'
WHERE query IS NULL AND (
  EXISTS (
    SELECT FROM pangu.inodes top
    JOIN pangu.inodes tables ON tables.parent = top.id AND tables.name = 'tables'
    JOIN pangu.inodes own ON own.parent = tables.id AND own.name = t.id::text
    WHERE top.parent = 'root' AND top.name = '.odps' AND own.created_at = t.created_at
  )
  OR EXISTS (SELECT FROM lineage.records WHERE location = t.name AND published_at = t.created_at)
  OR EXISTS (SELECT FROM odps.pins WHERE table_id = t.id AND version = 1)
  OR columns @> '[{"provisionalAt": 1}]'
);
