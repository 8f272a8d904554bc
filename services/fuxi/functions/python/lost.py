"""
Finds the rows that a call has lost by returning a copy, such as `DataFrame(rows)`, while its own work was pending. That work later adds a row to a
list that was at least as long as the result, and nothing keeps or reads the list. A cache is kept, and a buffer of events is read.
"""
from __future__ import annotations

import gc
import sys
from typing import Iterable


class LostRows:
    def __init__(self, lists: Iterable[list[object]] = (), row_count: int = 0, codes: Iterable[object] = ()) -> None:
        # By id: the lists that the result may have been copied from, with their length.
        self.sources = {id(each): (each, len(each)) for each in lists if len(each) >= row_count}
        # The code that is being checked.
        self.codes = codes if self.sources else ()

    def is_any(self) -> bool:
        """Call once, when the pending work has ended."""
        grown = [each for each, length in self.sources.values() if any(isinstance(item, (dict, tuple, list)) for item in each[length:])]
        self.sources = {}
        if not grown:
            return False
        gc.collect()
        # The two references are the entry and the argument.
        return any(sys.getrefcount(grown[i]) == 2 for i in range(len(grown)))
