CREATE SCHEMA "audit";
--> statement-breakpoint
CREATE TABLE "audit"."records" (
	"id" text PRIMARY KEY NOT NULL,
	"at" timestamp with time zone NOT NULL,
	"last_at" timestamp with time zone NOT NULL,
	"count" bigint NOT NULL,
	"entrance" text NOT NULL,
	"user" text NOT NULL,
	"owner" text NOT NULL,
	"key" text NOT NULL,
	"address" text NOT NULL,
	"action" text NOT NULL,
	"resource" text NOT NULL,
	"outcome" text NOT NULL,
	"reason" text NOT NULL,
	"server" text NOT NULL,
	"budget" text NOT NULL
);
--> statement-breakpoint
CREATE TABLE "audit"."settings" (
	"name" text PRIMARY KEY NOT NULL,
	"value" bigint NOT NULL
);
--> statement-breakpoint
CREATE INDEX "records_at" ON "audit"."records" USING btree ("at","id");--> statement-breakpoint
CREATE INDEX "records_budget" ON "audit"."records" USING btree ("budget");