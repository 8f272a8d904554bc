ALTER TABLE "odps"."cursors" ADD COLUMN "marked_by" text;--> statement-breakpoint
ALTER TABLE "odps"."cursors" ADD COLUMN "marks" jsonb DEFAULT '[]'::jsonb NOT NULL;--> statement-breakpoint
ALTER TABLE "odps"."cursors" ADD COLUMN "code" jsonb;