CREATE TABLE "odps"."row_counts" (
	"table_id" uuid NOT NULL,
	"version" bigint NOT NULL,
	"at" timestamp with time zone NOT NULL,
	"rows" bigint NOT NULL,
	CONSTRAINT "row_counts_table_id_version_pk" PRIMARY KEY("table_id","version")
);
--> statement-breakpoint
ALTER TABLE "odps"."row_counts" ADD CONSTRAINT "row_counts_table_id_tables_id_fk" FOREIGN KEY ("table_id") REFERENCES "odps"."tables"("id") ON DELETE cascade ON UPDATE no action;