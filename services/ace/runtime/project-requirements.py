"""Prints the dependencies in pyproject.toml, one per line. pip can only install these together with the project itself,
which fails for apps that are not libraries."""

try:
    import tomllib
except ModuleNotFoundError:  # before Python 3.11
    from pip._vendor import tomli as tomllib

with open('pyproject.toml', 'rb') as file:
    project = tomllib.load(file)
# Projects of other tools, such as Poetry, use their own format. Installing `.` lets their build backend read it.
print('\n'.join(project.get('project', {}).get('dependencies', ['.'])))
