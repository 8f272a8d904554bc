/**
 * Allowlist of the functions that a stage of a distributed query may call. Each is deterministic across hosts, and keeps all its arguments in the
 * plan. Others are refused, such as `random`, `nextval`, `getvariable`, and `age`, which can read the clock.
 */
const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

export const FUNCTIONS = words(`
  ascii bar base64 bit_length char_length character_length chr concat concat_ws contains damerau_levenshtein decode editdist3 encode ends_with format format_bytes
  formatreadabledecimalsize formatreadablesize from_base64 from_binary from_hex hamming hex ilike_escape instr jaccard jaro_similarity jaro_winkler_similarity lcase left
  left_grapheme len length length_grapheme levenshtein like_escape lower lpad ltrim md5 md5_number mismatches nfc_normalize not_ilike_escape not_like_escape
  octet_length ord parse_dirname parse_dirpath parse_filename parse_path position prefix printf regexp_escape regexp_extract regexp_extract_all regexp_full_match
  regexp_matches regexp_replace regexp_split_to_array repeat replace reverse right right_grapheme rpad rtrim sha1 sha256 split starts_with str_split str_split_regex
  string_split string_split_regex string_to_array strip_accents strlen strpos substr substring substring_grapheme suffix to_base64 to_binary to_hex translate trim
  ucase unbin unhex unicode upper url_decode url_encode

  abs acos acosh add asin asinh atan atan2 atanh bin bit_count cbrt ceil ceiling cos cosh cot degrees divide even exp factorial floor gamma gcd
  greatest greatest_common_divisor hash isfinite isinf isnan lcm least least_common_multiple lgamma ln log log10 log2 mod multiply nextafter pi pow power radians
  round sign signbit sin sinh sqrt subtract tan tanh to_base trunc xor

  century date_diff date_part date_sub date_trunc datediff datepart datesub datetrunc day dayname dayofmonth dayofweek dayofyear decade epoch epoch_ms epoch_ns
  epoch_us era hour isodow isoyear julian last_day make_date make_time make_timestamp make_timestamp_ms make_timestamp_ns make_timestamptz microsecond millennium
  millisecond minute month monthname nanosecond normalized_interval quarter second strftime strptime time_bucket timezone timezone_hour timezone_minute to_centuries
  to_days to_decades to_hours to_microseconds to_millennia to_milliseconds to_minutes to_months to_quarters to_seconds to_timestamp to_weeks to_years try_strptime
  week weekday weekofyear year yearweek

  array_cat array_concat array_contains array_distinct array_extract array_has array_has_all array_has_any array_indexof array_intersect array_length array_position
  array_resize array_reverse_sort array_select array_slice array_sort array_unique array_where cardinality element_at flatten generate_series list_cat list_concat
  list_contains list_distinct list_element list_extract list_grade_up list_has list_has_all list_has_any list_indexof list_intersect list_pack list_position
  list_resize list_reverse_sort list_select list_slice list_sort list_unique list_value list_where map map_concat map_contains map_entries map_extract
  map_extract_value map_from_entries map_keys map_values range struct_extract

  json_array json_array_length json_contains json_exists json_extract json_extract_path json_extract_path_text json_extract_string json_keys json_merge_patch json_object
  json_pretty json_quote json_structure json_type json_valid json_value to_json

  constant_or_null create_sort_key error
`);

export const OPERATORS = words('+ - * / // % ** ^ & | ~ << >> || ~~ !~~ ~~* !~~* ~~~ ^@ && @> <@ <-> ->> @');

export const COMPARISONS: Readonly<Record<string, string>> = {
  COMPARE_EQUAL: '=',
  COMPARE_NOTEQUAL: '<>',
  COMPARE_LESSTHAN: '<',
  COMPARE_GREATERTHAN: '>',
  COMPARE_LESSTHANOREQUALTO: '<=',
  COMPARE_GREATERTHANOREQUALTO: '>=',
  COMPARE_NOT_DISTINCT_FROM: 'is not distinct from',
  COMPARE_DISTINCT_FROM: 'is distinct from',
};
