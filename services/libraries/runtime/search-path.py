"""Sets the search path of a container's virtual environment. virtual-environment.ts appends the call."""

import os
import site
import sys


def add_libraries(directories: 'list[str]') -> None:
    """PYTHONPATH ignores the packages' own .pth files, and lets an old backport such as `pathlib` hide the standard module.
    This corrects both."""
    sys.path[:] = [each for each in sys.path if each not in directories]
    for each in filter(os.path.isdir, directories):
        site.addsitedir(each)
