"""Tables and jobs of a Feitian cluster. The package calls the command `feitian`, and so has its login."""

from ._cluster import Cluster, connect
from ._command import FeitianError
from ._job import Job, JobFailed

__all__ = ["Cluster", "FeitianError", "Job", "JobFailed", "connect"]
