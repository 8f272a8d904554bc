/** Temporal's default converter, except that a job document keeps its numbers as a client in another language wrote them, such as `1.0`. */

import { defaultPayloadConverter, type Payload, type PayloadConverter } from '@temporalio/common';
import { tryOr } from '../services/base/errors.ts';
import { inputWithWrittenValues } from '../services/fuxi/core/document/written-values.ts';

export const payloadConverter: PayloadConverter = {
  toPayload: (value) => defaultPayloadConverter.toPayload(value),
  fromPayload<T>(payload: Payload): T {
    const input = defaultPayloadConverter.fromPayload(payload);
    // A document that is nested too deeply must reach validation, or Temporal would retry the workflow task forever.
    return tryOr(() => inputWithWrittenValues(input, () => new TextDecoder().decode(payload.data!)), input) as T;
  },
};
