"""The whole store in one process, on virtual time, under faults: both groups, caches, clients.

One seed decides everything: sizes, timings, clocks, loads and faults. The replicas are the real
ones (`Node` over the real core, services and state machines, journals from `memory_journal`), the
holders use the real holder's rule; frontends and clients are small models. A seed replays its
trace bit by bit.

    plan       what a seed means: sizes, timings, how much of every fault
    world      virtual time, random numbers, counts, the trace
    network    loss, delay, duplicates, reordering, cuts
    replica    a process: node, journal, clocks; a driver that applies effects
    frontend   model frontends, caches and their holders
    nominators frontends that nominate leaders
    clients    what customers do, and the history of it
    shoppers   carts, holds, item writes and a feed consumer; `shop_recorder` keeps their history
    nemesis    the faults, within "at most f voters down or without their disk"
    watch      what is checked at every step
    verdict    what is checked at the end (`shop_verdict`: from feature level 3 on)
    run        one seed from its start to its verdict
    plants     known bugs, each caught by a named seed (`mode_plants`: of the modes;
               `plants_by_mode`: the others in each mode)
"""
