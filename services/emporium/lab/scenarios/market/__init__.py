"""The own tests of the stock bazaar and both toy stores, through these designs' routes.

`tests.py` lists them. They order items of their own, so they can be repeated on a used store.
"""
