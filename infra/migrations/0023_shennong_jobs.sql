CREATE TABLE "shennong"."jobs" (
	"run_id" text NOT NULL,
	"outcome" text NOT NULL,
	"workflow_id" text NOT NULL,
	"name" text NOT NULL,
	"user" text NOT NULL,
	"quota_group" text NOT NULL,
	"date" text NOT NULL,
	"parameters" jsonb NOT NULL,
	"is_dated" boolean NOT NULL,
	"at" timestamp with time zone NOT NULL,
	"reason" text NOT NULL,
	"is_step" boolean NOT NULL,
	"cpu_seconds" double precision DEFAULT 0 NOT NULL,
	"memory_gib_seconds" double precision DEFAULT 0 NOT NULL,
	"bytes_read" bigint DEFAULT 0 NOT NULL,
	"bytes_stored" bigint DEFAULT 0 NOT NULL,
	CONSTRAINT "jobs_pkey" PRIMARY KEY("run_id","outcome")
);
--> statement-breakpoint
CREATE TABLE "shennong"."messages" (
	"id" text PRIMARY KEY NOT NULL,
	"quota_group" text NOT NULL,
	"target" text NOT NULL,
	"message" jsonb NOT NULL,
	"created_at" timestamp with time zone DEFAULT now() NOT NULL,
	"next_at" timestamp with time zone DEFAULT now() NOT NULL,
	"tries" integer DEFAULT 0 NOT NULL,
	"error" text
);
--> statement-breakpoint
CREATE TABLE "shennong"."teams" (
	"quota_group" text PRIMARY KEY NOT NULL,
	"team" jsonb NOT NULL
);
--> statement-breakpoint
CREATE INDEX "jobs_at_index" ON "shennong"."jobs" USING btree ("at");--> statement-breakpoint
CREATE INDEX "jobs_name_index" ON "shennong"."jobs" USING btree ("name","at");