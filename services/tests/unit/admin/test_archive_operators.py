"""Seeded sequences of what operators do to stores and their archives.

Every store has the real archiver, the real stop of sales and the steps of `up`, but no processes.
A store may sell only if it has each order that it could have seen in its archive, unless an
operator gave that order up. At the end, the printed remedies must lead to a store that sells.
"""

import contextlib
import gzip
import logging
import random
import re
import tempfile
from collections import Counter
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

import pytest

from emporium.admin.archive import claims, source, starting, survey
from emporium.admin.archive.choice import NoChoice
from emporium.admin.archive.ownership import Action, Store, first_proofs, proofs_at_start
from emporium.admin.backup.object_store import StorageError
from emporium.core.contracts.messages.missing_orders import OWNER
from emporium.core.contracts.rules.attribute_kinds import TimeKind
from emporium.core.replication.snapshots.proofs import Proofs
from emporium.local.errors import LocalError
from emporium.roles.catalog.replica import archive_feed
from tests.support.in_memory.archived_shop import START, Shop, Target, restored
from tests.support.in_memory.restarts import restarted
from tests.support.sampling import sampled

SEEDS, STEPS = 40, 40
LOG = logging.getLogger(__name__)


def keys_in(text):
    return set(re.findall(r"key-\d+", text))


@dataclass(eq=False)
class Machine:
    """`state` is None on an empty disk, and `group` is empty until the catalog has formed. `seen`
    has the archived orders at its last contact with its archive."""

    place: str
    target: Target | None = None
    state: object = None
    group: str = ""
    proofs: tuple = ()
    shop: Shop | None = None
    archiver: object = None
    seen: set = field(default_factory=set)
    is_cut: bool = False  # its archiver cannot reach the archive

    @property
    def orders(self):
        return keys_in("".join(self.state.rows.texts())) if self.state else set()

    def disk(self):
        """A copy of its data."""
        proofs = self.shop.proofs.known if self.shop else self.proofs
        return {"state": fork(self.state), "group": self.group, "proofs": proofs}


def fork(state):
    """An independent copy of a catalog."""
    if state is None:
        return None
    other = restarted(state)
    other.backup = getattr(state, "backup", None)
    return other


class World:
    """`given_up` has the orders that an operator's explicit act has counted."""

    def __init__(self, seed, scratch, seen):
        self.rng, self.scratch, self.count = random.Random(seed), scratch, seen
        self.targets = [Target(self.rng, f"s3://{name}") for name in ("main", "other")]
        self.now, self.groups, self.given_up = START, 0, set()
        self.machines, self.copies, self.files = [Machine("first")], [], []
        self.up(self.machines[0], self.targets[0])

    def step(self):
        weights = {self.sell: 9, self.start: 9, self.down: 3, self.kill: 2, self.idle: 2}
        weights |= {self.lose: 1.5, self.snapshot: 2, self.roll_back: 2, self.new_machine: 2}
        weights |= {self.move: 1, self.restore: 3, self.restore_file: 1, self.force_new: 1}
        weights |= {self.outage: 1, self.resume: 2, self.cut: 3, self.clone: 2}
        (action,) = self.rng.choices(list(weights), list(weights.values()))
        running = [each for each in self.machines if each.shop]
        needs_store = action in (self.sell, self.resume, self.down, self.kill, self.cut, self.clone)
        machine = self.rng.choice((needs_store and running) or self.machines)
        LOG.warning("%s %s", action.__name__, machine.place)
        action(machine)

    def archived(self, target):
        objects = (data for key, data in target.data.items() if re.search("/ledger/0", key))
        return keys_in(b"".join(map(gzip.decompress, objects)).decode())

    def pass_time(self, seconds):
        """Every archiver polls."""
        self.now += int(1000 * seconds)
        for machine in self.machines:
            self.poll(machine)

    def poll(self, machine):
        if machine.archiver and not machine.is_cut:
            machine.shop.now = self.now
            if machine.archiver.sync():
                assert machine.shop.stopped_by != OWNER
            if not machine.target.failure_rate:
                machine.seen = self.archived(machine.target)

    # --- the store's commands ---

    def up(self, machine, target):
        """Raises LocalError where `up` exits."""
        watch, archive = survey.Watch(), None
        await_turn = partial(starting.await_turn, partial(survey.survey, target), watch=watch)
        is_empty = target and machine.state is None
        if is_empty and await_turn(store=None, report=str)[1].action is not Action.SELL:
            machine.state = self.read(target)
            self.count["restored by up"] += 1
        new = first_proofs(getattr(machine.state, "backup", None)) if target else ()
        proofs = machine.proofs if machine.group else new
        store = Store(lambda *_: True, machine.group, machine.place, proofs)
        machine.seen, machine.is_cut = set(), False
        if target and machine.state:
            with contextlib.suppress(StorageError):
                archive, verdict = await_turn(store=store, report=str)
                if verdict.is_owner and archive.claim and archive.claim.stopped:
                    claims.succeed(target, archive.number, archive.claim)
                    archive, _ = await_turn(store=store, report=str)
        if archive and machine.group:
            proofs = proofs_at_start(store, archive)
        if target and (archive or not machine.group):
            machine.seen = self.archived(target)
        if not machine.group:
            self.groups += 1
            machine.group = f"{self.groups:02x}"
        shop = Shop(machine.group, self.now, machine.state)
        shop.proofs, shop.place, shop.has_archive = Proofs(proofs), machine.place, bool(target)
        shop.index = 1_000 * (self.now - START + 1)
        machine.shop, machine.state, machine.target = shop, shop.state, target
        machine.group, machine.archiver = shop.group[:2], target and shop.archiver(target, watch)

    def read(self, target, **choice):
        return restored(target, Path(tempfile.mkdtemp(dir=self.scratch)), [], **choice)

    def start(self, machine):
        """Sometimes with another archive or none. Buyers may be faster than the archiver."""
        if not machine.shop:
            (target,) = self.rng.choices([*self.targets, None], [8, 1, 1])
            with contextlib.suppress(LocalError):
                self.up(machine, target)
            self.sell(machine) if self.rng.random() < 0.5 else self.poll(machine)

    def sell(self, machine):
        """The archiver may stop at any request."""
        if not machine.shop:
            return
        self.count["sells" if machine.shop.sells else "stopped"] += 1
        if machine.shop.sells:
            assert machine.seen - self.given_up <= machine.orders
            machine.shop.now = self.now
            machine.shop.sell(self.rng.choice([1, 1, 4]))
            self.now = machine.shop.now
        if machine.target and self.rng.random() < 0.1:
            before, machine.target.failure_rate = machine.target.failure_rate, 0.2
            self.poll(machine)
            machine.target.failure_rate = before
            self.kill(machine)
        elif self.rng.random() < 0.8:
            self.poll(machine)

    def down(self, machine):
        self.poll(machine)
        if machine.archiver and not machine.is_cut:
            with contextlib.suppress(StorageError):
                machine.archiver.claimant.release()
        self.kill(machine)

    def kill(self, machine):
        if machine.shop:
            machine.proofs, machine.shop, machine.archiver = machine.shop.proofs.known, None, None

    def resume(self, machine):
        """The store may be killed before its archiver acts on it."""
        if machine.shop and not machine.shop.sells:
            machine.shop.resume_sales()
            self.given_up |= machine.seen - machine.orders
            self.poll(machine) if self.rng.random() < 0.8 else self.kill(machine)

    def restore(self, machine):
        """The whole archive, an earlier time, or a chosen history."""
        self.down(machine)
        target = self.targets[0]
        names = sorted({key.split("/")[0] for key in target.data} - {"claims", "check"}) or [""]
        until, history = self.rng.randint(START, self.now), self.rng.choice(names)
        choice = self.rng.choice([{}, {"until": until}, {"history": history}])
        with contextlib.suppress(LocalError):
            self.replace(machine, self.read(target, **choice))
            if choice:
                self.given_up |= self.archived(target) - machine.orders

    def restore_file(self, machine):
        if self.files:
            self.down(machine)
            self.replace(machine, restarted(self.rng.choice(self.files), new_group=True))

    def force_new(self, machine):
        if machine.group:
            self.kill(machine)
            self.replace(machine, restarted(machine.state, new_group=True))

    def replace(self, machine, state):
        machine.state, machine.group, machine.proofs = state, "", ()

    # --- the disks and the network ---

    def idle(self, _):
        """No two stores then sell beside one archive."""
        for _ in range(self.rng.choice([2, 6])):
            self.pass_time(5)
        for target in self.targets:
            selling = [m for m in self.machines if m.shop and m.target is target and m.shop.sells]
            assert target.failure_rate or sum(not each.is_cut for each in selling) <= 1

    def cut(self, machine):
        """It ends with the next one, or with a restart."""
        machine.is_cut = not machine.is_cut
        self.idle(machine)

    def clone(self, machine):
        self.machines.append(other := Machine(f"clone-{len(self.machines)}", **machine.disk()))
        self.start(other)

    def outage(self, _):
        """It ends with the next one."""
        self.targets[0].failure_rate = int(not self.targets[0].failure_rate)

    def lose(self, machine):
        self.kill(machine)
        self.replace(machine, None)

    def snapshot(self, machine):
        if machine.state:
            self.copies.append(machine.disk())
            self.files.append(fork(machine.state))

    def roll_back(self, machine):
        """Any copy of any disk takes the place of this machine's."""
        if self.copies:
            self.kill(machine)
            vars(machine).update(replace(machine, **self.rng.choice(self.copies)).disk())

    def new_machine(self, _):
        self.machines.append(machine := Machine(f"machine-{len(self.machines)}"))
        if self.rng.random() < 0.5:
            self.roll_back(machine)
        self.start(machine)

    def move(self, machine):
        self.rng.choice([self.down, self.kill])(machine)
        machine.place += "-moved"

    # --- the remedies ---

    def recover(self):
        """Stop the other stores, and then do only what the messages say."""
        machine, target = self.rng.choice(self.machines), self.targets[0]
        target.failure_rate = 0
        for each in self.machines:
            self.rng.choice([self.down, self.kill])(each)
        for _ in range(8):
            try:
                if not machine.shop:
                    self.up(machine, target)
            except LocalError as error:
                self.follow(machine, error)
                continue
            self.pass_time(1)
            if machine.shop.sells and not machine.archiver.problem:
                break
            if machine.shop.stopped_by == OWNER:
                self.count["remedy: wait"] += 1
                self.idle(machine)
            elif self.rng.random() < 0.5:
                self.count["remedy: resume-sales"] += 1
                machine.shop.resume_sales()
                self.given_up |= self.archived(target) - machine.orders
            else:
                self.count["remedy: restore"] += 1
                self.down(machine)
                self.follow(machine, None)
        assert machine.shop and machine.shop.sells and not machine.archiver.problem
        assert self.archived(target) - self.given_up <= machine.orders
        assert keys_in("".join(self.read(target).rows.texts())) == machine.orders

    def follow(self, machine, error):
        """Restore the archive, with the options that each error names."""
        target, choice = self.targets[0], {}
        for _ in range(4):
            if error and "new prefix" in error.hint:
                target.data.clear()
                return
            if isinstance(error, NoChoice):
                self.count["remedy: --history"] += 1
                names = re.findall(r"(\w{16}-\d+): \d+ order.*complete until", str(error))
                choice = {
                    "history": names[-1] if names else re.findall(r"\w{16}-\d+", str(error))[0]
                }
            elif error and (until := re.search(r"--until (\S+)", error.hint)):
                choice["until"] = TimeKind().from_json(until[1])
            try:
                self.replace(machine, self.read(target, **choice))
            except LocalError as caught:
                LOG.warning("error: %s; %s", caught, caught.hint)
                error = caught
            else:
                self.given_up |= self.archived(target) - machine.orders if choice else set()
                return


@pytest.mark.full
@pytest.mark.parametrize("batch", sampled(range(100), full=5))
def test_no_seat_sells_twice_and_the_remedies_work(tmp_path, monkeypatch, batch):
    """The output names the failing seed and its steps."""
    monkeypatch.setattr(archive_feed, "PAGE_CHARACTERS", 400)
    monkeypatch.setattr(source, "OBJECT_CHARACTERS", 700)
    monkeypatch.setattr("tests.support.in_memory.archived_shop.print", str, raising=False)
    seen, world = Counter(), None
    monkeypatch.setattr(survey, "monotonic", lambda: world.now / 1000 if world else 0)
    monkeypatch.setattr(starting, "sleep", lambda seconds: world and world.pass_time(seconds))
    for seed in range(batch * SEEDS, (batch + 1) * SEEDS):
        LOG.warning("seed %d", seed)
        world = World(seed, tmp_path, seen)
        for _ in range(STEPS):
            world.step()
        world.recover()
    assert set(seen) >= {"sells", "stopped", "restored by up"}
