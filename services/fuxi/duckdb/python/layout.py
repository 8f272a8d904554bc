"""Decides in which database and schema the project finds each table of the cluster."""

from typing import NamedTuple

from .profile import RESERVED_DATABASES, Profile
from .protocol import Failure, Json, catalogue_name, schema_of


class Location(NamedTuple):
    """Where the project has declared a relation."""

    database: str
    schema: str
    table: str
    # Such as "the model orders".
    label: str

    def __str__(self) -> str:
        return f"{self.label} ({self.database}.{self.schema}.{self.table})"


def folded(name: str) -> bytes:
    """DuckDB ignores the case of ASCII letters only."""
    return name.encode().lower()


def refuse_collisions(locations: list[Location], profile: Profile) -> None:
    """The cluster has one database, and one default schema. So it has one name for some relations that dbt keeps apart."""

    def key_of(location: Location) -> tuple[bytes, ...]:
        is_own = folded(location.database) == folded(profile.database)
        return tuple(map(folded, (profile.plain_database if is_own else location.database, location.schema, location.table)))

    first: dict[str, Location] = {}
    for location in locations:
        name = catalogue_name(location.schema, location.table)
        other = first.setdefault(name, location)
        if key_of(other) != key_of(location):
            raise Failure("project", f"{other} and {location} would both be the table {name} of the cluster; give one of them another schema")


def layout_of(locations: list[Location], profile: Profile) -> Json:
    """`Layout` of duckdb-contract.ts. The first location in a schema decides for the tables that the project does not declare."""
    refuse_collisions(locations, profile)
    databases = {folded(name): profile.database for name in (profile.database, *RESERVED_DATABASES)}
    schemas: dict[str, Json] = {}
    tables: dict[str, Json] = {}
    spellings: dict[str, str] = {}
    schema_spellings = {b"main": "main"}
    for location in locations:
        name = catalogue_name(location.schema, location.table)
        namespace = {
            "database": databases.setdefault(folded(location.database), location.database),
            "schema": schema_spellings.setdefault(folded(location.schema), location.schema),
        }
        if location.table != location.table.lower():
            spellings.setdefault(name, location.table)
        if schemas.setdefault(schema_of(name), namespace) != namespace:
            tables[name] = namespace
    usual = {schema: {"database": profile.database, "schema": "main" if schema == "public" else schema} for schema in schemas}
    unusual = {name: each for name, each in schemas.items() if each != usual[name]}
    return {"database": profile.database, "schemas": unusual, "tables": tables, "spellings": spellings}
