ALTER TABLE "lineage"."records" ADD COLUMN "description" text;--> statement-breakpoint
ALTER TABLE "lineage"."records" ADD COLUMN "made_from" jsonb;