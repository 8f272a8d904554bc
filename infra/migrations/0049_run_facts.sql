CREATE TABLE "lineage"."steps" (
	"run_id" text PRIMARY KEY NOT NULL,
	"pipeline_run_id" text NOT NULL,
	"parent_run_id" text NOT NULL,
	"job" text NOT NULL,
	"quota_group" text NOT NULL,
	"started_at" timestamp with time zone DEFAULT now() NOT NULL,
	"names" jsonb NOT NULL,
	"packed_plan" text
);
--> statement-breakpoint
ALTER TABLE "shennong"."jobs" ADD COLUMN "facts" jsonb;--> statement-breakpoint
CREATE INDEX "steps_pipeline_run" ON "lineage"."steps" USING btree ("pipeline_run_id");