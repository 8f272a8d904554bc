"""The made-up shop of the pictures. Its API fails once, so that a retry can be seen."""
import os
import random
import sys
import time

region = os.environ["FEITIAN_INSTANCE"]
print(f"fetching the orders of region {region}", file=sys.stderr)
time.sleep(1)
if (region, os.environ["FEITIAN_ATTEMPT"]) == ("1", "1"):
    raise ConnectionError("the shop answered 503")
if (region, os.environ["FEITIAN_ATTEMPT"]) == ("3", "1"):
    time.sleep(60)
random.seed(region)
print("city,amount")
for _ in range(random.randint(20_000, 40_000)):
    print(f"{random.choice(['Hangzhou', 'Lyon', 'Ulm'])},{random.randint(5, 200)}")
