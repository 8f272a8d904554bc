ALTER TABLE "shennong"."jobs" ADD COLUMN "period" text;--> statement-breakpoint
ALTER TABLE "shennong"."jobs" ADD COLUMN "schedule" text;