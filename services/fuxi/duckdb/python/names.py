"""Searches the text of SQL for the names of tables. It may find too many, since comments and strings count too."""

import re

from .protocol import DATABASES, catalogue_name, schema_of

WORD = re.compile(r"\w+")


def with_macros(sql: str, macros: list[tuple[str, str]]) -> str:
    """Appends the definitions of the DuckDB macros that it calls, directly or through others."""
    lowered = sql.lower()
    called = [macro for macro in macros if re.search(rf'(?<!\w){re.escape(macro[0])}"?\s*\(', lowered)]
    if not called:
        return sql
    others = [macro for macro in macros if macro not in called]
    return with_macros(";".join([sql, *(definition for _, definition in called)]), others)


def normalize(sql: str) -> str:
    """Gives each name one spelling. A quote becomes a space, because it may be all that separates a name from a keyword."""
    unquoted = sql.lower().replace('"', " ")
    return ".".join(part.rstrip().lstrip(" \t") for part in unquoted.split("."))


def named_in(text: str, tables: set[str], schemas: set[str]) -> set[str]:
    """`schemas` are those whose tables need no qualifier."""
    words = set(WORD.findall(text))
    found: set[str] = set()
    for name in tables:
        table = name.split(".")[-1]
        if not words.issuperset(WORD.findall(table)):
            continue
        schema = schema_of(name)
        qualifiers = ["public", "main", "default"] if schema == "public" else [schema]
        patterns = [rf"(?<!\w){re.escape(each)}\.\s*" for each in qualifiers]
        if any(catalogue_name(each, table) == name for each in schemas):
            patterns += [r"(?<![\w.])", *(rf"(?<!\w){re.escape(each.lower())}\.\s*" for each in DATABASES)]
        if re.search(rf"({'|'.join(patterns)}){re.escape(normalize(table))}(?!\w)", text):
            found.add(name)
    return found
