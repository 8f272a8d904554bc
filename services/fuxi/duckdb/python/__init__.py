"""Builds a dbt project on the file $FEITIAN_DUCKDB, for run-dbt.ts. Tables have the names of the cluster's catalogue here."""
