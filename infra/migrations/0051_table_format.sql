-- Every table may now have deletion vectors and portable columns, so releases before 0.5 must refuse the database.
insert into odps.formats (format) values (3) on conflict do nothing;
