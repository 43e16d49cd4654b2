"""A customer of the toy store 003, written after its document: one kept connection to the host and
port in the arguments."""

import http.client
import json
import random
import sys
from typing import Any

TOYS = "Tux Whale Elephant Fox Python Dolphin Barbie Lego Monopoly Frisbee".split()
ROUNDS, P = 40, 0.8

connection = http.client.HTTPConnection(sys.argv[1], int(sys.argv[2]), timeout=30)


def ask(method: str, path: str, body: object = None) -> Any:
    """Send a request and return the JSON of the answer, which may be an error inside a 200."""
    connection.request(method, path, json.dumps(body) if body else None)
    return json.loads(connection.getresponse().read())


orders = {}
for _ in range(ROUNDS):
    name = random.choice(TOYS)
    toy = ask("GET", f"/products/{name}")["data"]
    if toy["stock"] > 0 and random.random() < P:
        order = {"name": name, "quantity": random.randint(1, 5)}
        answer = ask("POST", f"/orders/{name}", order)
        if "data" in answer:
            number = answer["data"]["order_number"]
            orders[number] = order | {"number": number}
wrong = sum(ask("GET", f"/orders/{number}")["data"] != order for number, order in orders.items())
print(f"{len(orders)} orders, {wrong} wrong")
