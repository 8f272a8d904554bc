def first(item=0):
    yield {"n": item + 1}


def increment(table):
    yield {"n": table["n"][0].as_py() + 1}
