pytest_plugins = ["dbt.tests.fixtures.project"]
