ALTER TABLE "lineage"."records" ADD COLUMN "merges" jsonb;--> statement-breakpoint
ALTER TABLE "lineage"."records" ADD COLUMN "abandoned_by" text;--> statement-breakpoint
CREATE INDEX "records_abandoned" ON "lineage"."records" USING btree ("abandoned_by") WHERE "lineage"."records"."abandoned_by" is not null;