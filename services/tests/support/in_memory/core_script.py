"""Plays a scenario of the core from a text file: commands, `----`, the lines that they lead to.

A file is a list of blocks with a blank line between them; `#` begins a comment. The commands of a
block are played, and the lines that they lead to are compared with those below `----`.

    group N [NAME=VALUE ...]   N replicas with empty journals; settings of the core
    grow N                     more replicas; those that start from now on have N members
    start ID ...               start processes on what their journals hold
    crash ID ...               kill them; what isn't persisted is lost
    erase ID                   empty the journal of a dead process: it starts as a new incarnation
    copy ID / rollback ID      copy a journal / give that copy to the dead process
    pause ID / resume ID       stop a process / let it go on; its messages wait meanwhile
    run MS                     let virtual time pass; a message takes 1 ms
    propose ID WORD ...        propose words at a replica
    read ID [LEVEL]            read (default linearizable)
    shutdown ID                SIGTERM
    nominate ID EPOCH [ID ...] a frontend that has observed EPOCH proposes a leader to all replicas,
                               or to some
    add ID OTHER / remove ID OTHER   an operator asks replica ID to change the voters
    choose ID OTHER            an operator asks replica ID to let another one lead
    clock ID MS                set a wall clock so far ahead of the right time (or behind)
    cut A>B / mend A>B         one direction of the network
    quiet / loud               print events and answers only / messages too
    timed                      begin each line with the ms since now, and print all messages, whole
    status                     one line per replica
    majority                   which replicas reach a majority
    time                       the time of the group at its leader, in seconds since the beginning
                               (the right time in parentheses)
    log ID                     the log: index/epoch kind [command]

Lines: `A > B Message ...` is sent, `A event ...` reported, `A answers ID STATUS ...` answered.
Heartbeats, offers and appends without entries are left out, but not where lines are timed: there
one that goes to several replicas is one line.
"""

import math
from collections.abc import Callable, Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Any

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.core import Core
from emporium.core.replication.log.halting import Halt
from emporium.core.replication.settings import CoreSettings
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.memory_journal import MemoryJournal, open_memory

SETTINGS = {"heartbeat_interval_ms": 100.0, "failure_timeout_ms": 400.0, "lease_ms": 0.0}
HIDDEN = (m.Heartbeat, m.BootstrapOffer)
WALL_MS = 1_700_000_000_000


@dataclass
class Process:
    """A replica over all its lives."""

    replica: int
    journal: MemoryJournal
    core: Core | None = None
    incarnation: str = ""
    inbox: list[object] = field(default_factory=list)
    paused: bool = False
    ahead_ms: int = 0  # of the wall clock


class Group:
    """All replicas of a scenario, on virtual time."""

    def __init__(self) -> None:
        self.now = 0.0
        self.lines: list[str] = []
        self.loud = True
        self.halted: dict[int, str] = {}
        self._copies: dict[str, MemoryJournal] = {}
        self._processes: list[Process] = []
        self._settings: dict[str, Any] = {}
        self._in_flight: list[tuple[int, int, object]] = []  # (source, target, event)
        self._cuts: set[tuple[int, int]] = set()
        self._count = 0
        self._timed_since: float | None = None
        self._last = (-1, "", "")  # of the message in the last line: its sender, line, and text
        self._commands: dict[str, Callable[..., None]] = {
            name.removeprefix("do_"): getattr(self, name)
            for name in dir(self)
            if name.startswith("do_")
        }

    def play(self, commands: list[str]) -> list[str]:
        """The lines that these commands lead to."""
        self.lines = []
        for command in commands:
            name, *arguments = command.split()
            self._commands[name](*arguments)
        return self.lines

    @property
    def leader(self) -> int | None:
        """The replica that leads and has committed its no-op."""
        return next((p.replica for p in self._processes if p.core and p.core.replica.open), None)

    def durable(self, replica: int) -> fx.Durable:
        """The contents of a journal."""
        return self._processes[replica].journal.durable()

    # --- commands ---

    def do_group(self, size: str, *settings: str) -> None:
        """See the module."""
        self._settings, self._in_flight = dict(SETTINGS), []
        for setting in settings:
            name, value = setting.split("=")
            self._settings[name] = value_of(value)
        self._processes = [
            Process(number, MemoryJournal(self._incarnation)) for number in range(int(size))
        ]

    def do_grow(self, size: str) -> None:
        """See the module."""
        for number in range(len(self._processes), int(size)):
            self._processes.append(Process(number, MemoryJournal(self._incarnation)))

    def do_start(self, *names: str) -> None:
        """See the module."""
        for name in names:
            process = self._processes[int(name)]
            durable = open_memory(process.journal).durable
            words = Words(process.journal.table)
            process.incarnation, process.inbox = durable.incarnation, []
            settings = CoreSettings(
                role="catalog",
                replica=process.replica,
                members=tuple(range(len(self._processes))),
                **self._settings,
            )
            process.core = Core(settings, words, durable, self.now, LeaseManager)
            self._step(process)

    def do_crash(self, *names: str) -> None:
        """See the module."""
        for name in names:
            dead = self._processes[int(name)]
            dead.core = None
            dead.journal.crash()
            for process in self._processes:
                self._send_event(dead.replica, process.replica, fx.Lost(dead.replica))

    def do_erase(self, name: str) -> None:
        """See the module."""
        self._processes[int(name)].journal.erase()

    def do_copy(self, name: str) -> None:
        """See the module."""
        self._copies[name] = deepcopy(self._processes[int(name)].journal, {id(self): self})

    def do_rollback(self, name: str) -> None:
        """See the module."""
        self._processes[int(name)].journal = self._copies.pop(name)

    def do_pause(self, name: str) -> None:
        """See the module."""
        self._processes[int(name)].paused = True

    def do_resume(self, name: str) -> None:
        """See the module."""
        process = self._processes[int(name)]
        process.paused = False
        self._step(process)

    def do_propose(self, name: str, *words: str) -> None:
        """See the module."""
        self._deliver(name, [fx.Propose(word, word) for word in words])

    def do_read(self, name: str, level: str = "linearizable") -> None:
        """See the module."""
        self._deliver(name, [fx.Read("read", level)])

    def do_shutdown(self, name: str) -> None:
        """See the module."""
        self._deliver(name, [fx.ShutDown()])

    def do_nominate(self, name: str, epoch: str, *targets: str) -> None:
        """See the module."""
        living = [str(each.replica) for each in self._processes if each.core is not None]
        for target in targets or living:
            self._deliver(target, [fx.Nominated(int(name), int(epoch))])

    def do_add(self, name: str, other: str) -> None:
        """See the module."""
        self._request(name, m.ChangeVoters(int(other), voter=True))

    def do_remove(self, name: str, other: str) -> None:
        """See the module."""
        self._request(name, m.ChangeVoters(int(other), voter=False))

    def do_choose(self, name: str, other: str) -> None:
        """See the module."""
        self._request(name, m.ChooseLeader(int(other)))

    def _request(self, name: str, wanted: object) -> None:
        self._deliver(name, [fx.Request("operator", wanted, math.inf)])

    def do_clock(self, name: str, ahead: str) -> None:
        """See the module."""
        self._processes[int(name)].ahead_ms = int(ahead)

    def do_time(self) -> None:
        """See the module."""
        for process in self._processes:
            if process.core is not None and process.core.replica.open:
                stamp = (process.core.heartbeat().stamp - WALL_MS) / 1000
                self.lines.append(f"{process.replica} has {stamp:.1f} ({self.now / 1000:.1f})")

    def do_cut(self, *ways: str) -> None:
        """See the module."""
        self._cuts |= {_way(way) for way in ways}

    def do_mend(self, *ways: str) -> None:
        """See the module."""
        self._cuts -= {_way(way) for way in ways}

    def do_quiet(self) -> None:
        """See the module."""
        self.loud, self._timed_since = False, None

    def do_loud(self) -> None:
        """See the module."""
        self.loud = True

    def do_timed(self) -> None:
        """See the module."""
        self.loud, self._timed_since = True, self.now

    def do_run(self, length: str) -> None:
        """See the module."""
        end = self.now + float(length)
        while True:
            due = self.now + 1 if self._in_flight else max(self._next_wake(), self.now + 1)
            if due > end:
                break
            self.now = due
            self._arrive()
            for process in self._processes:
                core = process.core
                awake = core is not None and not process.paused
                if awake and (process.inbox or (core is not None and core.wake_at() <= self.now)):
                    self._step(process)
        self.now = end

    def do_status(self) -> None:
        """See the module."""
        for process in self._processes:
            if process.core is None:
                self.lines.append(f"{process.replica} down")
                continue
            state = process.core.replica
            kind = "voter" if state.voter else "learner"
            self.lines.append(
                f"{process.replica} {state.state.value} {kind} epoch {state.epoch} commit"
                f" {state.commit} applied {state.applied} last {state.log.last_index}"
            )

    def do_majority(self) -> None:
        """See the module."""
        for process in self._processes:
            if process.core is not None:
                reached = "a majority" if process.core.replica.reaches_majority else "no majority"
                self.lines.append(f"{process.replica} reaches {reached}")

    def do_log(self, name: str) -> None:
        """See the module."""
        core = self._processes[int(name)].core
        assert core is not None
        log = core.replica.log
        kept = [log.entry(index) for index in range(log.base_index + 1, log.last_index + 1)]
        shown = [f"after {log.base_index}:"] if log.base_index else []
        shown += [f"{e.index}/{e.epoch} {_short(e)}" for e in kept]
        self.lines.append(", ".join(shown))

    def _incarnation(self) -> str:
        self._count += 1
        return f"i{self._count}"

    # --- time and messages ---

    def _next_wake(self) -> float:
        living = [p.core for p in self._processes if p.core is not None and not p.paused]
        return min((core.wake_at() for core in living), default=float("inf"))

    def _arrive(self) -> None:
        in_flight, self._in_flight = self._in_flight, []
        for _, target, event in in_flight:
            if self._processes[target].core is not None:
                self._processes[target].inbox.append(event)

    def _deliver(self, name: str, events: list[object]) -> None:
        process = self._processes[int(name)]
        process.inbox += events
        if not process.paused:
            self._step(process)

    def _step(self, process: Process) -> None:
        events, process.inbox = process.inbox, []
        while True:
            core = process.core
            assert core is not None
            try:
                effects = core.step(events, self.now, WALL_MS + int(self.now) + process.ahead_ms)
            except Halt as halt:
                self._line(f"{process.replica} halts: {halt}")
                self.halted[process.replica] = halt.kind
                self.do_crash(str(process.replica))
                return
            self._show(process.replica, effects, core)
            for target, message in effects.send_early:
                self._send(process, target, message)
            if effects.persist is not None:
                process.journal.write(effects.persist)
            self._apply(process, effects)
            if effects.persist is None:
                return
            events = [fx.Persisted()]

    def _apply(self, process: Process, effects: fx.Effects) -> None:
        if effects.committed is not None:
            process.journal.mark_committed(effects.committed)
        for target, message in effects.send:
            self._send(process, target, message)
        for target in effects.probe:
            ways = {(process.replica, target), (target, process.replica)}
            refused = self._processes[target].core is None and not ways & self._cuts
            self._in_flight.append((target, process.replica, fx.Probed(target, refused)))
        if effects.heartbeat is not None:
            for other in self._processes:
                if other is not process:
                    self._send(process, other.replica, effects.heartbeat)

    def _show(self, replica: int, effects: fx.Effects, core: Core) -> None:
        for report in effects.events:
            self._line(f"{replica} event {report.name} {report.detail}".rstrip())
        for answer in core.outbox.take_answers():
            fact = f" {answer.fact}" if answer.fact else ""
            self._line(f"{replica} answers {answer.correlation_id} {answer.status}{fact}")
        for reply in effects.replies:
            self._line(f"{replica} answers {reply.correlation_id} {describe(reply.payload)}")
        if self._timed_since is not None:
            for target in effects.probe:
                self._line(f"{replica} probes {target}")
            if effects.persist is not None:
                self._line(f"{replica} persists {describe_persist(effects.persist)}")

    def _line(self, text: str) -> None:
        self._last = (-1, "", "")
        if self._timed_since is not None:
            text = f"{self.now - self._timed_since:g} {text}"
        self.lines.append(text)

    def _line_to(self, source: int, target: int, text: str) -> None:
        """A message; to the same as before, and the same: in the same line."""
        sender, begun, last = self._last
        if self._timed_since is not None and (sender, last) == (source, text) and self.lines:
            self.lines.pop()
            begun = f"{begun},{target}"
        else:
            self._line(f"{source} > {target} {text}")
            begun = self.lines.pop().removesuffix(f" {text}")
        self._last = (source, begun, text)
        self.lines.append(f"{begun} {text}")

    def _send(self, process: Process, target: int, message: object) -> None:
        if self._timed_since is not None:
            self._line_to(process.replica, target, describe_whole(message))
        elif self.loud and not isinstance(message, HIDDEN) and (text := describe(message)):
            self._line_to(process.replica, target, text)
        assert process.core is not None
        envelope = m.Envelope(
            process.core.replica.group, process.replica, process.incarnation, message
        )
        self._send_event(process.replica, target, fx.Received(envelope))

    def _send_event(self, source: int, target: int, event: object) -> None:
        if source != target and (source, target) not in self._cuts:
            self._in_flight.append((source, target, event))


def value_of(text: str) -> int | float | str:
    """A setting's value, as a scenario writes it."""
    if text.isdigit():
        return int(text)
    return float(text) if text.replace(".", "").isdigit() else text


def _way(way: str) -> tuple[int, int]:
    source, target = way.split(">")
    return int(source), int(target)


def _short(entry: m.Entry) -> str:
    return f"{entry.kind} {entry.command}" if entry.kind == m.COMMAND else entry.kind


def describe(message: Any) -> str:
    """A message in a few words; empty for what only says that all is as before."""
    name = type(message).__name__
    match message:
        case m.Append(entries=()) | m.Appended(accepted=True):
            return ""
        case m.Append():
            sent = ", ".join(f"{e.index}/{e.epoch} {_short(e)}" for e in message.entries)
            after = f"{message.previous_index}/{message.previous_epoch}"
            return f"Append epoch {message.epoch} after {after}: {sent}; commit {message.commit}"
        case m.Appended():
            return f"Appended epoch {message.epoch} refused, try {message.match}"
        case m.PreVote() | m.RequestVote():
            log = f"{message.last_index}/{message.last_epoch}"
            return f"{name} epoch {message.epoch} log {log}{_handed(message)}"
        case m.PreVoted() | m.Vote():
            return f"{name} epoch {message.epoch} {'yes' if message.granted else 'no'}"
        case m.LogEntries():
            count = len(message.entries)
            return f"LogEntries epoch {message.epoch} after {message.after}: {count} entries"
        case m.StatePart():
            last = message.after + len(message.rows)
            part = f"head {message.index} {message.offset}+{len(message.data)} of {message.total}"
            return f"StatePart rows {message.after + 1}..{last} {part if message.index else ''}"
        case m.ShowBootstrapEntry():
            return name
        case _:
            shown = (f"{field} {getattr(message, field)}" for field in message.__struct_fields__)
            return f"{name} {', '.join(shown)}"


def describe_whole(message: Any) -> str:
    """Every field of a message that may differ from one play to the next."""
    fields = {name: getattr(message, name) for name in message.__struct_fields__}
    if isinstance(message, m.Heartbeat):
        position = f"epoch {message.epoch} commit {message.commit}/{message.last_index}"
        return " ".join(["Heartbeat", position, *(name for name in FLAGS if fields[name])])
    if isinstance(message, m.Append | m.LogEntries):
        fields["entries"] = [f"{e.index}/{e.epoch} {_short(e)}" for e in message.entries]
    for name in HIDDEN_FIELDS & fields.keys():
        del fields[name]
    shown = (f"{name} {value}" for name, value in fields.items())
    return f"{type(message).__name__} {', '.join(shown)}"


FLAGS = ("voter", "caught_up", "leading", "transferring", "shutting_down", "reaches_majority")
HIDDEN_FIELDS = {"previous_chain", "chain", "data", "voters", "digest"}


def describe_persist(persist: fx.Persist) -> str:
    """What a transaction has in it."""
    found = []
    if persist.bootstrap is not None:
        found.append("bootstrap entry")
    if persist.voted_for is not None:
        found.append(f"votes epoch {persist.voted_for.epoch} for {persist.voted_for.candidate}")
    if persist.truncate_from is not None:
        found.append(f"truncates from {persist.truncate_from}")
    found += [f"{entry.index}/{entry.epoch}" for entry in persist.entries]
    if persist.keys and not persist.rows:
        found.append(f"{len(persist.keys)} keys")
    if persist.rows:
        found.append(f"rows {persist.rows[0].number}..{persist.rows[-1].number}")
    if persist.snapshot is not None:
        found.append(f"snapshot {persist.snapshot.index}")
    if persist.compact_to is not None:
        found.append(f"compacts to {persist.compact_to}")
    return ", ".join(found) or "nothing"


def _handed(message: object) -> str:
    if isinstance(message, m.RequestVote) and message.transferring_epoch:
        return f" transferred by {message.transferring_epoch}"
    return ""


# --- files ---


@dataclass
class Block:
    """Commands with their comments, and what is expected of them."""

    text: list[str]
    expected: list[str]

    @property
    def commands(self) -> list[str]:
        """Without comments."""
        return [line for line in self.text if line and not line.startswith("#")]


def blocks(text: str) -> Iterator[Block]:
    """The blocks of a file."""
    for part in text.strip("\n").split("\n\n"):
        above, _, below = part.partition("----")
        yield Block(above.strip("\n").splitlines(), below.strip("\n").splitlines())


def played(text: str) -> str:
    """The file as it would be with what its commands lead to now."""
    group = Group()
    parts = []
    for block in blocks(text):
        lines = group.play(block.commands) if block.commands else []
        parts.append("\n".join([*block.text, *(["----", *lines] if block.commands else [])]))
    return "\n\n".join(parts) + "\n"
