"""`make bench-shop`: benchmarks a ticket rush through the example shop's web page.

In a rush, many buyers compete for few tickets. The baseline is a rush on the store's API, whose
buyers check availability first (`look_first`). Both have the same tickets, other items, connections
and checkout times. Only the baseline has searching clients and second orders.

- 2,400 buyers open the page beforehand, and send its form at a fixed 80 per second. Their waits
  count from each form's planned time.
- The other visitors each request the page once, without TLS: 1,000 per second until the forms are
  answered, and then as fast as possible.
- The catalog leader is killed 7.5 s after the first form, while seats remain.
- Of the winners, 90% pay, 3% release their tickets, and 7% leave. Of those who pay, 5% never
  return, so only the webhook confirms their orders.

The load generator does not parse an identical response again, which mainly benefits the page.
"""
