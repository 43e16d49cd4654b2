"""A customer of the stock bazaar 002, after its document: FRONT and p in the environment."""

import os
import random

import requests

FRONT, P = os.environ["FRONT"], float(os.environ["p"])
ROUNDS = 40

orders = {}
for _ in range(ROUNDS):
    name = f"Stock{random.randint(1, 10)}"
    stock = requests.get(f"{FRONT}/stocks", params={"stock_name": name}, timeout=30).json()
    if stock["quantity"] > 0 and random.random() < P:
        side, quantity = random.choice(["Buy", "Sell"]), random.randint(1, 5)
        trade = {"stock_name": name, "trade_type": side, "quantity": quantity}
        answer = requests.post(f"{FRONT}/orders", json=trade, timeout=30)
        if answer.status_code == 200:
            number = answer.json()["order_no"]
            orders[number] = trade | {"order_no": number, "quantity": str(quantity)}
wrong = 0
for number, order in orders.items():
    answer = requests.get(f"{FRONT}/orders", params={"order_no": number}, timeout=30)
    wrong += answer.json()["data"] != order
print(f"{len(orders)} orders, {wrong} wrong")
