/**
 * Settings for every Postgres that Feitian starts, so that none depends on files in /dev/shm. When a user logs out, systemd-logind deletes that user's POSIX and
 * System V shared memory (`RemoveIPC`), and Postgres then refuses new connections. Containers also give /dev/shm only 64 MB.
 */
export const SHARED_MEMORY_SETTINGS = {
  dynamic_shared_memory_type: 'mmap',
  // Postgres uses this memory before file-backed segments, which the kernel would write back to disk. It takes memory only when in use.
  min_dynamic_shared_memory: '64MB',
} as const;
