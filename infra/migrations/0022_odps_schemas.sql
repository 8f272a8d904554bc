CREATE TABLE "odps"."schemas" (
	"name" text PRIMARY KEY NOT NULL,
	"owner" text NOT NULL
);
--> statement-breakpoint
-- A table with a point in its name is in the schema before the point.
INSERT INTO "odps"."schemas" SELECT split_part("name", '.', 1), min("owner") FROM "odps"."tables" WHERE "name" LIKE '%.%' GROUP BY 1;
