"""A customer of the toy store 004, written after its document: `-p 0.7 -n 50 -i HOST`."""

import argparse
import random

import requests

TOYS = "Tux Whale Elephant Bird Lego Frisbee Barbie Monopoly Marbles Chess".split()

parser = argparse.ArgumentParser()
parser.add_argument("-p", type=float, default=0.7)
parser.add_argument("-n", type=int, default=50)
parser.add_argument("-i", default="127.0.0.1:8001")
arguments = parser.parse_args()
url = f"http://{arguments.i}"

orders = []
for _ in range(arguments.n):
    toy = requests.get(f"{url}/products/{random.choice(TOYS)}", timeout=30).json()
    if toy["quantity"] > 0 and random.random() < arguments.p:
        form = {"name": toy["name"], "quantity": 1}
        answer = requests.post(f"{url}/orders", data=form, timeout=30)
        if answer.text.isdigit():
            orders.append({"number": int(answer.text), **form})
wrong = 0
for order in orders:
    answer = requests.get(f"{url}/orders/{order['number']}", timeout=30)
    wrong += answer.json() != order
print(f"{len(orders)} orders, {wrong} wrong")
