import hashlib
import os
from collections.abc import Iterator
from pathlib import Path

import numpy
import onnxruntime
import pyarrow
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

# The ONNX form of sentence-transformers/all-MiniLM-L6-v2 (Apache 2.0). It gives 384 numbers for up to 256 tokens.
MODEL = 'Xenova/all-MiniLM-L6-v2'


def chunks(files: pyarrow.Table) -> Iterator[dict[str, str]]:
    """The id follows from the text, so a new paragraph changes no other id."""
    for file in files.to_pylist():
        paragraphs = (each.strip() for each in Path(file['path']).read_text(encoding='utf-8-sig').split('\n\n'))
        for text in dict.fromkeys(filter(None, paragraphs)):
            yield {'id': hashlib.sha256(f'{file["name"]}\n{text}'.encode()).hexdigest(), 'document': file['name'], 'text': text}


class Embed:
    """Loads the model once in each process."""

    def __init__(self) -> None:
        self.tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, 'tokenizer.json'))
        self.tokenizer.enable_truncation(256)
        self.tokenizer.enable_padding()
        self.model = onnxruntime.InferenceSession(hf_hub_download(MODEL, 'onnx/model.onnx'))

    def __call__(self, table: pyarrow.Table) -> pyarrow.Table:
        encoded = self.tokenizer.encode_batch(table['text'].to_pylist())
        ids, mask = numpy.array([each.ids for each in encoded]), numpy.array([each.attention_mask for each in encoded])
        tokens = self.model.run(None, {'input_ids': ids, 'attention_mask': mask, 'token_type_ids': 0 * ids})[0]
        means = (tokens * mask[..., None]).sum(axis=1) / mask.sum(axis=1, keepdims=True)
        return table.append_column('vector', pyarrow.array(list(means), pyarrow.list_(pyarrow.float32())))


def question() -> pyarrow.Table:
    return Embed()(pyarrow.table({'text': [os.environ['FEITIAN_PARAMETER_QUESTION']]}))
