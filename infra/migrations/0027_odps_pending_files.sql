CREATE TABLE "odps"."pending_files" (
	"path" text PRIMARY KEY NOT NULL,
	"writer" text NOT NULL,
	"created_at" timestamp with time zone DEFAULT now() NOT NULL,
	"renewed_at" timestamp with time zone DEFAULT now() NOT NULL,
	"is_abandoned" boolean DEFAULT false NOT NULL
);
