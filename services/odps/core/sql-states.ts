/** SQLSTATE codes for a SqlError's `details.sqlState`, for cases where the error's own code is too coarse for Postgres clients. */
export const DATA_EXCEPTION = '22000';
export const NOT_NULL_VIOLATION = '23502';
export const UNDEFINED_COLUMN = '42703';
