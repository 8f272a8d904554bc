"""Collects dbt's basic and incremental adapter tests."""
import importlib
import pkgutil

from dbt.tests.adapter import basic, incremental
from dbt.tests.adapter.incremental.test_incremental_merge_exclude_columns import BaseMergeExcludeColumns
from dbt.tests.adapter.incremental.test_incremental_microbatch import BaseMicrobatch

for package in (basic, incremental):
    for module in pkgutil.iter_modules(package.__path__, package.__name__ + "."):
        globals().update({name: value for name, value in vars(importlib.import_module(module.name)).items() if name.startswith("Test")})


class TestMergeExcludeColumns(BaseMergeExcludeColumns):
    pass


class TestMicrobatch(BaseMicrobatch):
    pass
