"""Runs many seeds, shows progress, and sums up what happened in them."""

import argparse
import multiprocessing
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from tests.simulation import world
from tests.simulation.plan import MODES
from tests.simulation.plants.plants import PLANTS
from tests.simulation.plants.plants_by_mode import NOT_SHOWN, PLANTS_BY_MODE
from tests.simulation.run import Result, run_seed

ENOUGH_SEEDS = 200
"""From so many seeds on, everything in `EXPECTED` must have happened."""
EXPECTED = (
    # faults
    "fault_crash fault_crash_leader fault_crash_both_leaders fault_restart_all fault_pause"
    " fault_lose_disk fault_set_back fault_shut_down fault_partition fault_one_way"
    " fault_receive_nothing fault_send_nothing fault_split_groups fault_cut_holder fault_reset"
    " fault_slow_disk fault_clock_ahead fault_clock_back fault_clock_of_leader fault_bad_weather"
    " fault_pause_holder fault_crash_holder fault_full_disk fault_failing_disk died_of_disk-full"
    " died_of_journal fault_blink fault_shut_down_holder fault_permanent_one_way"
    " fault_crash_for_good fault_crash_after_replacement fault_add_voter fault_remove_voter"
    " fault_switch_over fault_failing_syncs died_of_failed_sync fault_roll_back rollbacks_detected"
    " crashes_among_two_voters pauses_before_answers"
    " lost_messages duplicated_messages"
    " late_messages reordered_messages cut_messages crash_between_send_early_and_persist"
    " crash_between_persist_and_send restarts amnesiac_starts"
    # the liveness phase
    " fault_lasting_crash fault_lasting_pause fault_lasting_slow_disk fault_lasting_slow_links"
    " fault_lasting_slow_link fault_lasting_cut fault_lasting_one_way fault_lasting_tangle"
    " steady_under_lasting_faults watched_under_lasting_faults replica_impaired"
    # transitions of the groups
    " group_formed campaign_started leadership_began leadership_open log_synced log_truncated"
    " snapshot_taken snapshot_installed state_fetched voter_replaced voter_added voter_removed"
    " removed_leaders chosen_leaders stepped_down"
    " stale_epoch_refused death_proved proofs_of_death transfer_started transfer_received"
    " shut_downs repeated_heartbeats"
    # holders
    " session_opened lease_lapsed leases_granted cached_reads fills refused_fills holder_lapses"
    # purchases
    " purchases refusals repeats retries storms asked_again conflicts unknown_outcomes restocks"
    " items_restocked batches lone_writes sent_alone single_attempts"
    " orders_read found_recorded fenced_takes_epoch fenced_takes_deadline overloaded"
    # feature level 3
    " started_at_level_1 started_at_level_2 started_at_level_3 upgrades_with_sales"
    " feature_not_enabled order.held order.confirmed order.cancelled order.expired item.created"
    " item.changed retried_held retried_confirmed retried_cancelled retried_expired cart_conflicts"
    " wanted_confirmed_got_confirmed wanted_confirmed_got_cancelled wanted_confirmed_got_expired"
    " wanted_cancelled_got_cancelled wanted_cancelled_got_expired wanted_cancelled_got_confirmed"
    " rejected_out_of_stock rejected_unknown_item rejected_price_changed rejected_not_on_sale"
    " rejected_customer_limit rejected_customer_required rejected_hold_limit rejected_item_exists"
    " item_writes_retried cached_lists state_reads customer_lists feed_pages"
    # feature level 4
    " started_at_level_4 order_batches"
    # feature level 5
    " level_5_after_upgrade used_items_held used_items_confirmed used_items_cancelled"
    " used_items_expired used_items_sold_back used_item_out_of_stock used_item_customer_limit"
    " settled_after_edit_of_uses rejected_invalid_item replaced_held replaced_confirmed"
    " replaced_expired replaced_overdue transfers replacements_retried replacements_by_key"
    " second_successors_rejected rejected_unknown_order cancel_if_held_got_cancelled"
    " cancel_if_held_got_confirmed cancel_if_confirmed_got_cancelled cancel_if_confirmed_got_held"
    " too_early too_early_small_limits too_late"
    # feature level 6
    " started_at_level_5 earlier_sales_deducted keyed_confirmations cached_availability"
    " looked_available looked_out_of_stock looked_not_on_sale looked_sale_not_started"
    " looked_sale_ended"
    # feature level 7
    " rooms_converted rooms_resized rooms_overfull capacities_removed seats_moved cached_rooms"
).split()
PER_MODE = (
    "group_formed campaign_started leadership_began leadership_open log_truncated"
    " snapshot_installed voter_replaced voter_added voter_removed stepped_down death_proved"
    " transfer_started nomination_refused"
).split()
EXPECTED_OF_MODES = (
    *(f"{name} in {mode}" for name in PER_MODE for mode in MODES),
    *(f"modes {catalog} and {order}" for catalog in MODES for order in MODES),
    *("nominations_picking", "nominations_stale", "nominations_contradicting", "stale_nominations"),
)
WORKERS = 2
TRACE_LINES = 400


def run_many(seeds: Sequence[int], workers: int = WORKERS) -> Iterator[Result]:
    """The results of all seeds, in any order."""
    if workers == 1 or len(seeds) == 1:
        yield from map(run_seed, seeds)
        return
    context = multiprocessing.get_context("spawn")
    with context.Pool(workers) as pool:
        yield from pool.imap_unordered(run_seed, seeds, chunksize=4)


def missing(counts: Counter[str]) -> list[str]:
    """What should have happened and didn't."""
    return [name for name in (*EXPECTED, *EXPECTED_OF_MODES) if not counts[name]]


def sum_up(counts: Counter[str]) -> str:
    """All counts, one per line."""
    return "\n".join(f"  {name:40} {counts[name]:>9}" for name in sorted(counts))


def _options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tests.simulation", description="Simulate the whole store under faults."
    )
    parser.add_argument("--seeds", type=int, default=1, help="number of seeds (default: 1)")
    parser.add_argument("--seed", type=int, default=1, help="first seed (default: 1)")
    parser.add_argument("--workers", type=int, default=WORKERS, help="processes (default: 2)")
    parser.add_argument(
        "--plants", action="store_true", help="find a failing seed for each injected bug"
    )
    parser.add_argument(
        "--plant", metavar="NAME", help="trace the failure that an injected bug causes"
    )
    parser.add_argument("--trace", action="store_true", help="print the first seed's whole trace")
    return parser.parse_args(arguments)


def main(arguments: Sequence[str]) -> int:
    """The command. Gives its exit code: 0 when every promise held and enough happened."""
    options = _options(arguments)
    if options.plants:
        return _try_plants()
    if options.plant:
        return _print_plant(options.plant)
    if options.trace:
        return _print_trace(options.seed, 0)
    started = time.perf_counter()
    seeds = range(options.seed, options.seed + options.seeds)
    counts: Counter[str] = Counter()
    failures = []
    for done, result in enumerate(run_many(seeds, options.workers), 1):
        counts.update(result.counts)
        if result.failure:
            failures.append(result)
            _say(f"seed {result.seed} FAILED: {result.failure}")
        if done % 50 == 0 or done == len(seeds):
            _say(f"{done} of {len(seeds)} seeds, {time.perf_counter() - started:.0f} s")
    _say(sum_up(counts))
    absent = missing(counts) if len(seeds) >= ENOUGH_SEEDS else []
    if absent:
        _say(f"never happened: {', '.join(absent)}")
    if failures:
        first = min(failures, key=lambda result: result.seed)
        _print_trace(first.seed, TRACE_LINES)
        _say(f"{len(failures)} of {len(seeds)} seeds failed; first: --seed {first.seed} --trace")
    return 1 if failures or absent else 0


def _try_plants() -> int:
    missed = 0
    for plant in (*PLANTS, *PLANTS_BY_MODE):
        caught = plant.catch()
        missed += caught is None
        seed = "no seed sees it" if caught is None else f"seed {caught.seed}"
        _say(f"{plant.rule:5} {plant.name:65} {plant.mode:7} {seed}")
    for mode, reasons in NOT_SHOWN.items():
        for name, reason in reasons.items():
            _say(f"      {name:65} {mode:7} not planted: {reason}")
    return 1 if missed else 0


def _print_plant(name: str) -> int:
    """The end of the trace of a seed that sees a planted bug, and what fails. Exit code 2 for a
    name that there isn't, 1 when no seed sees it."""
    found = next((plant for plant in PLANTS if plant.name == name), None)
    if found is None:
        _say(f"no bug is called {name!r}; there are: {', '.join(each.name for each in PLANTS)}")
        return 2
    caught = found.catch()
    if caught is None:
        _say("no seed sees it")
        return 1
    result = caught.run(planted=True, tracing=True)
    _say("\n".join((f"seed {caught.seed}", *result.trace[-TRACE_LINES:])))
    return 0


def _print_trace(seed: int, last: int) -> int:
    result = run_seed(seed, tracing=True)
    _say(str(world.__doc__))
    for line in result.trace[-last:]:
        _say(line)
    _say(f"seed {seed}: {result.failure or 'all promises held'}")
    return 1 if result.failure else 0


def _say(text: str | Iterable[str]) -> None:
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()
