/** Each chunk of a zlib stream is a trip to the thread pool. With the default of 16 KiB, those take as much CPU time as unpacking does. */
export const LARGE_CHUNKS = { chunkSize: 256 * 1024 } as const;
