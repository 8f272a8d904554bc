"""The pandas function that all systems run on each batch of orders."""


def enrich(orders):
    orders = orders[orders["status"] != "cancelled"]
    revenue = orders["quantity"] * orders["unit_price"] * (1 - orders["discount"].fillna(0))
    comment = orders["comment"].fillna("").str.strip().str.lower()
    return orders.assign(
        comment=comment,
        revenue=revenue,
        is_large=revenue > 1000,
        weekday=orders["ordered_at"].dt.dayofweek.astype("int32"),
        email_domain=orders["email"].str.replace(r"^.*@", "", regex=True),
        is_complaint=comment.str.contains("broken|late|refund").astype("bool"),
    ).drop(columns=["email", "status"])


def enrich_table(table):
    return enrich(table.to_pandas())
