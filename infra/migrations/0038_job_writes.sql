ALTER TABLE "shennong"."jobs" ADD COLUMN "is_cumulative" boolean DEFAULT false NOT NULL;--> statement-breakpoint
ALTER TABLE "shennong"."jobs" ADD COLUMN "write_modes" jsonb;