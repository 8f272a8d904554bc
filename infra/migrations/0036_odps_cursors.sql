CREATE TABLE "odps"."cursors" (
	"id" text PRIMARY KEY NOT NULL,
	"value" text,
	"version" text NOT NULL,
	"table_ids" jsonb NOT NULL,
	"is_appended" boolean NOT NULL
);
