/** SQLSTATE codes for `details.sqlState` of a SqlError, where its code alone does not tell Postgres clients what kind of mistake it is. */
export const DATA_EXCEPTION = '22000';
export const NOT_NULL_VIOLATION = '23502';
export const UNDEFINED_COLUMN = '42703';
