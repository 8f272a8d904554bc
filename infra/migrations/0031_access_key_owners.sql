ALTER TABLE "oss"."access_keys" ADD COLUMN "owner" text;--> statement-breakpoint
ALTER TABLE "oss"."access_keys" ADD COLUMN "revocable_by" jsonb;