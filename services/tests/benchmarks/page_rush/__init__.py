"""`make bench-shop`: benchmarks a ticket rush through the example shop's web page.

In a rush, many buyers compete for few tickets. The baseline is a rush on the store's API, whose
buyers check availability first (`look_first`).
"""
