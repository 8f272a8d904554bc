"""Runs statements with psycopg2 or psycopg 3. Each line of the input is a request, and gets one line of JSON as its answer."""
import datetime, decimal, importlib, json, re, sys, uuid

driver = importlib.import_module(sys.argv[1])
if sys.argv[1] == "psycopg2":
    importlib.import_module("psycopg2.extras").register_uuid()

NATIVE = {
    "integer": int,
    "float": float,
    "decimal": decimal.Decimal,
    "text": str,
    "boolean": lambda text: text == "true",
    "bytes": bytes.fromhex,
    "date": datetime.date.fromisoformat,
    "time": datetime.time.fromisoformat,
    "timestamp": datetime.datetime.fromisoformat,
    "seconds": lambda text: datetime.timedelta(seconds=int(text)),
    "uuid": uuid.UUID,
}


def native(value):
    if isinstance(value, list):
        return [native(item) for item in value]
    return value and NATIVE[value["kind"]](value["text"])


def shown(value):
    if isinstance(value, (list, tuple)):
        return [shown(item) for item in value]
    if isinstance(value, (bytes, memoryview)):
        return "bytes " + bytes(value).hex()
    if isinstance(value, decimal.Decimal):
        return "decimal " + format(value.normalize(decimal.Context(prec=100)), "f")
    return None if value is None else f"{type(value).__name__} {value}"


connections = {}
for line in sys.stdin:
    request = json.loads(line)
    key = request["client"], request["url"]
    if key not in connections:
        connections[key] = driver.connect(request["url"])
        connections[key].autocommit = True
    values = [native(value) for value in request["values"]]
    try:
        with connections[key].cursor() as cursor:
            cursor.execute(re.sub(r"\$\d+", "%s", request["sql"].replace("%", "%%")) if values else request["sql"], values or None)
            answer = {"tag": cursor.statusmessage, "rows": shown(cursor.fetchall()) if cursor.description else []}
    except driver.Error as error:
        answer = {"sqlState": getattr(error, "sqlstate", None) or getattr(error, "pgcode", None), "message": str(error)}
    print(json.dumps(answer), flush=True)
