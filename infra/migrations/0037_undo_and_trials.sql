CREATE TABLE "lineage"."journal" (
	"run_id" text PRIMARY KEY NOT NULL,
	"parent_run_id" text,
	"run" jsonb NOT NULL,
	"position" bigserial NOT NULL,
	"published_at" timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
	"keep_until" timestamp with time zone NOT NULL,
	"outputs" jsonb NOT NULL,
	"cursors" integer NOT NULL,
	"state" text NOT NULL,
	"packed" text NOT NULL,
	"file_lists" jsonb NOT NULL,
	"bytes" bigint NOT NULL,
	"files" bigint NOT NULL
);
--> statement-breakpoint
CREATE TABLE "odps"."pins" (
	"table_id" uuid NOT NULL,
	"version" bigint NOT NULL,
	CONSTRAINT "pins_pkey" PRIMARY KEY("table_id","version")
);
--> statement-breakpoint
CREATE TABLE "odps"."trial_tables" (
	"run_id" text NOT NULL,
	"name" text NOT NULL,
	"after" jsonb NOT NULL,
	"removed" jsonb,
	CONSTRAINT "trial_tables_pkey" PRIMARY KEY("run_id","name")
);
--> statement-breakpoint
ALTER TABLE "odps"."past_files" DROP CONSTRAINT "past_files_pkey";--> statement-breakpoint
ALTER TABLE "odps"."past_files" ADD CONSTRAINT "past_files_pkey" PRIMARY KEY("path","removed");--> statement-breakpoint
CREATE INDEX "journal_parent_run" ON "lineage"."journal" USING btree ("parent_run_id");--> statement-breakpoint
CREATE INDEX "journal_kept" ON "lineage"."journal" USING btree ("position") WHERE "lineage"."journal"."state" = 'kept';