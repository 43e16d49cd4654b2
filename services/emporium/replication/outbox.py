"""What the parts of a core add to during one step."""

from __future__ import annotations

from emporium.replication import effects as fx


class Outbox:
    """The effects of the present step, and the answers to the service."""

    def __init__(self) -> None:
        """No step has begun."""
        self.effects = fx.Effects()
        self._answers: list[fx.Answer] = []

    def begin(self) -> None:
        """Begin a step with empty effects. Answers that were not taken stay."""
        self.effects = fx.Effects()

    def send(self, replica: int, message: object) -> None:
        """Send a message after everything of this step is on stable storage."""
        self.effects.send.append((replica, message))

    def report(self, name: str, detail: str = "") -> None:
        """Add an event for the log and the metrics."""
        self.effects.events.append(fx.Event(name, detail))

    def persist(self) -> fx.Persist:
        """This step's transaction."""
        if self.effects.persist is None:
            self.effects.persist = fx.Persist()
        return self.effects.persist

    def answer(
        self, correlation_id: object, status: str, index: int = 0, fact: object = None
    ) -> None:
        """Answer a proposal or read of the service."""
        self._answers.append(fx.Answer(correlation_id, status, index, fact))

    @property
    def answering(self) -> bool:
        """Whether there are answers to take."""
        return bool(self._answers)

    def take_answers(self) -> list[fx.Answer]:
        """The answers since the last call."""
        answers, self._answers = self._answers, []
        return answers
