ALTER TABLE "lineage"."records" ADD COLUMN "mode" text;--> statement-breakpoint
ALTER TABLE "lineage"."records" ADD COLUMN "key" jsonb;