CREATE SCHEMA "secrets";
--> statement-breakpoint
CREATE TABLE "dayu"."bound_secrets" (
	"application" text NOT NULL,
	"variable" text NOT NULL,
	"quota_group" text NOT NULL,
	"name" text NOT NULL,
	CONSTRAINT "bound_secrets_pkey" PRIMARY KEY("application","variable")
);
--> statement-breakpoint
CREATE TABLE "secrets"."secrets" (
	"owner" text NOT NULL,
	"name" text NOT NULL,
	"sealed" text NOT NULL,
	"updated_at" timestamp with time zone DEFAULT now() NOT NULL,
	"updated_by" text NOT NULL,
	CONSTRAINT "secrets_pkey" PRIMARY KEY("owner","name")
);
--> statement-breakpoint
ALTER TABLE "dayu"."bound_secrets" ADD CONSTRAINT "bound_secrets_application_applications_name_fk" FOREIGN KEY ("application") REFERENCES "dayu"."applications"("name") ON DELETE no action ON UPDATE no action;