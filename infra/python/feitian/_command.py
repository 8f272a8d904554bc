"""Finds the command `feitian`, and runs it."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit


class FeitianError(Exception):
    """The command or the cluster has refused something, or has failed."""


@dataclass(frozen=True)
class Command:
    program: Sequence[str]
    dir: str | None

    def run(self, *args: str, stdin: str = "", follows: bool = False) -> dict[str, Any]:
        """Returns what it prints as JSON. Its notes go to `sys.stderr`, which a notebook shows: with `follows`, as they come."""
        options = ["--json", *(["--dir", self.dir] if self.dir else [])]
        environment = {**os.environ, "NO_COLOR": "1"}
        with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as answer:
            given.write(stdin.encode())
            given.seek(0)
            process = subprocess.Popen([*self.program, *args, *options], stdin=given, stdout=answer, stderr=subprocess.PIPE, env=environment)
            notes = _read_notes(process, follows)
            answer.seek(0)
            printed = answer.read()
        if not printed.strip() or (process.returncode != 0 and not follows):
            raise FeitianError(notes.strip().removeprefix("feitian: ") or f"the command has ended with the code {process.returncode}")
        if not follows:
            sys.stderr.write(notes)
        return dict(json.loads(printed))


def _read_notes(process: subprocess.Popen[bytes], follows: bool) -> str:
    notes = []
    with process:
        try:
            for line in process.stderr or ():
                notes.append(line.decode(errors="replace"))
                if follows:
                    print(notes[-1], end="", file=sys.stderr, flush=True)
        except BaseException:
            process.terminate()
            raise
    return "".join(notes)


def find_program() -> list[str]:
    """Prefers the installation that this package came with, because that has the same version."""
    node = shutil.which("node")
    for package in (Path(__file__).resolve().parent.parent, _installed_from()):
        if package and node and (script := package.parent / "bin" / "feitian.mjs").is_file():
            return [node, str(script)]
    nearby = [str(each / "node_modules" / ".bin") for each in (Path.cwd(), *Path.cwd().parents)]
    found = shutil.which("feitian", path=os.pathsep.join([*nearby, os.environ.get("PATH", "")]))
    if not node or not found:
        missing = "feitian" if node else "node"
        raise FeitianError(f"{missing} is not on the PATH of this process; add it, or use connect(command=['/path/to/node', '/path/to/feitian'])")
    return [found]


def _installed_from() -> Path | None:
    """Installers record the directory (PEP 610)."""
    try:
        url = urlsplit(json.loads(metadata.distribution("feitian").read_text("direct_url.json") or "{}").get("url", ""))
    except metadata.PackageNotFoundError:
        return None
    return Path(unquote(url.path)) if url.scheme == "file" else None
