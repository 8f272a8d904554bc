ALTER TABLE "odps"."schemas" ADD COLUMN "spelling" text;--> statement-breakpoint
ALTER TABLE "odps"."tables" ADD COLUMN "depends_on" jsonb DEFAULT '[]'::jsonb NOT NULL;--> statement-breakpoint
ALTER TABLE "odps"."tables" ADD COLUMN "spelling" text;