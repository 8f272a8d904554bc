"""The work of the benchmark, and its input: python thumbnails.py DIRECTORY COUNT."""
from __future__ import annotations

import io
import random
import sys
from pathlib import Path
from typing import Any

from PIL import Image

SIZE = (1280, 960)
MOTIFS = 50


def save_thumbnail(source: Any, target: Path) -> None:
    with Image.open(source) as image:
        image.thumbnail((256, 256))
        target.parent.mkdir(parents=True, exist_ok=True)
        image.save(target)


def thumbnails(table: Any, out: Path) -> None:
    for file in table.to_pylist():
        save_thumbnail(file['path'], out / file['name'])


def write_photos(directory: Path, count: int) -> None:
    """Enlarged noise. Decoders ignore the number at the end, which makes each file differ."""
    motifs = [io.BytesIO() for _ in range(MOTIFS)]
    for seed, motif in enumerate(motifs):
        Image.frombytes('RGB', (24, 18), random.Random(seed).randbytes(24 * 18 * 3)).resize(SIZE).save(motif, 'jpeg')
    for number in range(count):
        path = directory / f'{number // 1000}/{number}.jpg'
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(motifs[number % MOTIFS].getvalue() + str(number).encode())


if __name__ == '__main__':
    write_photos(Path(sys.argv[1]), int(sys.argv[2]))
