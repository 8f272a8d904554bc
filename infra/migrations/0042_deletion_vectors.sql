CREATE TABLE "odps"."formats" (
	"format" bigint PRIMARY KEY NOT NULL
);
--> statement-breakpoint
ALTER TABLE "odps"."past_files" ADD COLUMN "data_file" text;--> statement-breakpoint
ALTER TABLE "odps"."table_files" ADD COLUMN "data_file" text;--> statement-breakpoint
CREATE INDEX "past_files_data_file" ON "odps"."past_files" USING btree ("data_file");--> statement-breakpoint
CREATE INDEX "table_files_data_file" ON "odps"."table_files" USING btree ("data_file");--> statement-breakpoint
create function odps.refuse_formats_above(newest integer) returns integer stable language plpgsql as $$
begin
  if exists (select from odps.formats where format > newest) then
    raise 'the SQL tables have a newer format than this version of Feitian reads. Use the version that has written them, or restore an older backup';
  end if;
  return 0;
end
$$;
--> statement-breakpoint
-- Releases before 0.4 know no formats. At each start they select the id of the last migration, which later ones never do.
alter table feitian.__drizzle_migrations rename to migrations;--> statement-breakpoint
create view feitian.__drizzle_migrations as select id + odps.refuse_formats_above(1) as id, hash, created_at from feitian.migrations;--> statement-breakpoint
-- A role that is started by hand does not migrate. Its garbage collection begins with this table, and would go on to delete the data files of vectors.
create function odps.refuse_earlier_release() returns trigger language plpgsql as $$
begin
  perform odps.refuse_formats_above(coalesce(nullif(current_setting('feitian.table_format', true), '')::integer, 1));
  return null;
end
$$;
--> statement-breakpoint
create trigger table_states_format before delete on odps.table_states for each statement when (pg_trigger_depth() = 0)
  execute function odps.refuse_earlier_release();
