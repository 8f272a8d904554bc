/** SQLSTATE codes for a SqlError's `details.sqlState`, for cases where the error's own code is too coarse for Postgres clients. */
export const DATA_EXCEPTION = '22000';
export const NOT_NULL_VIOLATION = '23502';
export const UNDEFINED_COLUMN = '42703';
export const CARDINALITY_VIOLATION = '21000';
export const INVALID_SCHEMA_NAME = '3F000';
export const DUPLICATE_SCHEMA = '42P06';
export const DUPLICATE_COLUMN = '42701';
export const WRONG_OBJECT_TYPE = '42809';
export const DEPENDENT_OBJECTS_STILL_EXIST = '2BP01';
