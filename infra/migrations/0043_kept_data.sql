CREATE TABLE "lineage"."runs" (
	"run_id" text PRIMARY KEY NOT NULL,
	"workflow_id" text NOT NULL,
	"job" text NOT NULL,
	"quota_group" text NOT NULL,
	"kept_directory" text NOT NULL,
	"reads" jsonb NOT NULL,
	"writes" jsonb NOT NULL,
	"reused" jsonb NOT NULL,
	"started_at" timestamp with time zone DEFAULT now() NOT NULL,
	"is_open" boolean DEFAULT true NOT NULL,
	"examples" jsonb DEFAULT '{}'::jsonb NOT NULL
);
--> statement-breakpoint
CREATE TABLE "odps"."former_names" (
	"table_id" uuid NOT NULL,
	"name" text NOT NULL,
	CONSTRAINT "former_names_pkey" PRIMARY KEY("table_id","name")
);
--> statement-breakpoint
CREATE TABLE "odps"."readers" (
	"holder" text PRIMARY KEY NOT NULL,
	"table_id" uuid,
	"since" timestamp with time zone NOT NULL,
	"expires_at" timestamp with time zone NOT NULL
);
--> statement-breakpoint
ALTER TABLE "lineage"."journal" ADD COLUMN "table_bytes" bigint DEFAULT 0 NOT NULL;--> statement-breakpoint
ALTER TABLE "odps"."past_files" ADD COLUMN "read_at" timestamp with time zone;--> statement-breakpoint
ALTER TABLE "odps"."past_files" ADD COLUMN "is_released" boolean DEFAULT false NOT NULL;--> statement-breakpoint
CREATE INDEX "runs_open" ON "lineage"."runs" USING btree ("started_at") WHERE "lineage"."runs"."is_open";--> statement-breakpoint
create function odps.remember_name() returns trigger language plpgsql as $$
begin
  insert into odps.former_names values (old.id, old.name) on conflict do nothing;
  return null;
end
$$;
--> statement-breakpoint
create trigger tables_former_names after update of name or delete on odps.tables for each row execute function odps.remember_name();
