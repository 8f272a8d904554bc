CREATE SCHEMA "lineage";
--> statement-breakpoint
CREATE TABLE "lineage"."file_lists" (
	"version" text PRIMARY KEY NOT NULL,
	"packed" text NOT NULL
);
--> statement-breakpoint
CREATE TABLE "lineage"."inputs" (
	"record" text NOT NULL,
	"position" integer NOT NULL,
	"source" jsonb NOT NULL,
	"root" text NOT NULL,
	"files" integer NOT NULL,
	"version" text NOT NULL,
	"file_list" text,
	"unversioned" text,
	CONSTRAINT "inputs_pkey" PRIMARY KEY("record","position")
);
--> statement-breakpoint
CREATE TABLE "lineage"."records" (
	"id" text PRIMARY KEY NOT NULL,
	"location" text NOT NULL,
	"partition" jsonb,
	"version" text NOT NULL,
	"names" jsonb,
	"content" text,
	"published_at" timestamp with time zone DEFAULT now() NOT NULL,
	"job" text NOT NULL,
	"quota_group" text NOT NULL,
	"workflow_id" text NOT NULL,
	"run_id" text NOT NULL,
	"parent_run_id" text,
	"date" text NOT NULL,
	"period" text NOT NULL,
	"is_dated" boolean NOT NULL,
	"parameters" jsonb NOT NULL,
	"task" text NOT NULL,
	"programs" jsonb NOT NULL,
	"untracked" jsonb NOT NULL,
	"published_with" jsonb NOT NULL
);
--> statement-breakpoint
ALTER TABLE "lineage"."inputs" ADD CONSTRAINT "inputs_record_records_id_fk" FOREIGN KEY ("record") REFERENCES "lineage"."records"("id") ON DELETE cascade ON UPDATE no action;--> statement-breakpoint
ALTER TABLE "lineage"."inputs" ADD CONSTRAINT "inputs_file_list_file_lists_version_fk" FOREIGN KEY ("file_list") REFERENCES "lineage"."file_lists"("version") ON DELETE no action ON UPDATE no action;--> statement-breakpoint
CREATE INDEX "inputs_root" ON "lineage"."inputs" USING spgist ("root");--> statement-breakpoint
CREATE INDEX "inputs_file_list" ON "lineage"."inputs" USING btree ("file_list");--> statement-breakpoint
CREATE INDEX "records_location" ON "lineage"."records" USING spgist ("location");--> statement-breakpoint
CREATE INDEX "records_job" ON "lineage"."records" USING btree ("job");--> statement-breakpoint
CREATE INDEX "records_run" ON "lineage"."records" USING btree ("run_id");--> statement-breakpoint
CREATE INDEX "records_content" ON "lineage"."records" USING btree ("content");