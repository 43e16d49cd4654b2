"""Seeded sequences of sales, outages, damage and restores.

The model knows only what archivers have reported to their stores. `test_archive_operators` has the
sequences with several stores.
"""

import logging
import random
import tempfile
from collections import Counter
from pathlib import Path

import pytest

from emporium.admin.archive import source
from emporium.admin.archive.archiver import MAINTENANCE_S
from emporium.admin.archive.verify import verify_archive
from emporium.local.errors import LocalError
from emporium.roles.catalog.replica import archive_feed
from tests.support.in_memory.archived_shop import (
    HOUR,
    START,
    Shop,
    Target,
    contents,
    damage,
    restored,
)
from tests.support.sampling import sampled

SEEDS, STEPS = 12, 60
LOG = logging.getLogger(__name__)


class World:
    """A store with two archivers, and its predecessors."""

    def __init__(self, seed, scratch, seen):
        self.rng, self.scratch, self.seen = random.Random(seed), scratch, seen
        self.target, self.now = Target(self.rng), START
        self.shops, self.running, self.given_up = [], {}, set()
        self.start(None)

    def start(self, state):
        shop = Shop(f"{len(self.shops):02x}", self.now, state)
        self.shops.append(shop)
        self.running = {shop: [shop.archiver(self.target), shop.archiver(self.target)]}
        if not self.running[shop][0].sync():
            self.given_up.update(self.shops[:-1])
            shop.resume_sales()
            assert self.running[shop][0].sync()

    def step(self):
        weights = {self.sell: 8, self.outage: 3, self.damage: 3, self.maintain: 3}
        weights |= {self.restart: 1, self.lose: 1, self.restore: 3}
        (action,) = self.rng.choices(list(weights), list(weights.values()))
        shop = self.rng.choice(list(self.running))
        shop.now = self.now = self.now + self.rng.choice([1, 1, 1000, 20_000, 20 * HOUR])
        LOG.warning("%s %s", action.__name__, shop.group[:2])
        action(shop)
        self.now = shop.now

    def sell(self, shop):
        shop.sell(self.rng.choice([0, 1, 1, 7]))
        self.rng.choice(self.running[shop]).sync()

    def outage(self, shop):
        self.target.failure_rate = self.rng.choice([0.1, 0.3, 1])
        self.sell(shop)
        shop.maintained(self.rng.choice(self.running[shop]))
        self.target.failure_rate = 0

    def damage(self, _):
        """Often the newest objects. A history that has vanished entirely leaves no evidence."""
        for _ in range(self.rng.randint(1, 3)):
            prefix = self.rng.choice(self.shops).group[:16]
            keys = sorted(key for key in self.target.data if key.startswith(prefix))
            if len(keys) > 1:
                key = self.rng.choice(self.rng.choice([keys, keys[-3:]]))
                damage(self.target, key, self.rng.choice(["missing", "truncated", "flipped"]))

    def maintain(self, shop):
        """One period later, the history is whole again."""
        shop.now += 1000 * MAINTENANCE_S
        report = shop.maintained(archiver := self.rng.choice(self.running[shop]))
        assert report.verified == shop.now
        name = archiver.history.name
        assert all(each.passed for each in verify_archive(self.target, str, history=name))
        assert contents(self.restored(history=name)) == contents(shop.state)

    def restart(self, shop):
        self.running[shop] = [shop.archiver(self.target), shop.archiver(self.target)]

    def lose(self, shop):
        """Its successor starts empty if the restore fails, and then gives up the orders."""
        self.start(self.restore(shop))

    def restore(self, shop):
        for shops, history in (
            ([shop], f"{shop.group[:16]}-1"),
            (set(self.shops) - self.given_up, ""),
        ):
            state = self.restored(history=history)
            for each in shops if state else ():
                rows = max((report.after for report in each.reports), default=0)
                if each.state.ledger.orders_at(rows):
                    assert state.ledger.chain_at(rows) == each.state.ledger.chain_at(rows)
        self.seen["successor restored"] += bool(state and len(self.shops) > 1)
        return state

    def restored(self, **options):
        """The state, or None after a failure with a true cause. `verify` must predict which."""
        state = None
        try:
            state = restored(self.target, Path(tempfile.mkdtemp(dir=self.scratch)), [], **options)
        except LocalError as error:
            causes = ("no archive", "histories are", "--until", "is missing", "is corrupt")
            cause = next(each for each in causes if each in str(error))
            self.seen[cause] += 1
            key = str(error).split()[0].removeprefix(f"{self.target.url}/")
            assert (key in self.target.data) == (cause == "is corrupt")
            if cause == "no archive":
                return None
        assert verify_archive(self.target, str, **options)[-1].passed == (state is not None)
        return state


@pytest.mark.full
@pytest.mark.parametrize("batch", sampled(range(40), full=2))
def test_a_restore_returns_every_archived_order_or_names_the_cause(tmp_path, monkeypatch, batch):
    """The output names the failing seed and its steps."""
    monkeypatch.setattr(archive_feed, "PAGE_CHARACTERS", 400)
    monkeypatch.setattr(source, "OBJECT_CHARACTERS", 700)
    seen = Counter()
    for seed in range(batch * SEEDS, (batch + 1) * SEEDS):
        LOG.warning("seed %d", seed)
        world = World(seed, tmp_path, seen)
        for _ in range(STEPS):
            world.step()
    assert set(+seen) >= {"successor restored", "histories are", "is missing", "is corrupt"}
