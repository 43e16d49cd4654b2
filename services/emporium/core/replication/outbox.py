"""Collects the output of the consensus core's components during one step."""

from emporium.core.replication import effects as fx


class Outbox:
    """The effects of the current step, and the results (`Answer`) for the role's service."""

    def __init__(self) -> None:
        self.effects = fx.Effects()
        self._answers: list[fx.Answer] = []

    def begin(self) -> None:
        """Begin a step with empty effects. Queued results stay until `take_answers` is called."""
        self.effects = fx.Effects()

    def send(self, replica: int, message: object) -> None:
        """Queue a message to a peer, to be sent once this step's transaction is on stable
        storage."""
        self.effects.send.append((replica, message))

    def report(self, name: str, detail: str = "") -> None:
        """Add an event for the process log and the metrics."""
        self.effects.events.append(fx.Event(name, detail))

    def persist(self) -> fx.Persist:
        """Return this step's storage transaction, which is created on first use."""
        if self.effects.persist is None:
            self.effects.persist = fx.Persist()
        return self.effects.persist

    def answer(
        self, correlation_id: object, status: str, index: int = 0, fact: object = None
    ) -> None:
        """Queue the result of a proposal or read for the service."""
        self._answers.append(fx.Answer(correlation_id, status, index, fact))

    @property
    def answering(self) -> bool:
        """Whether any results are queued."""
        return bool(self._answers)

    def take_answers(self) -> list[fx.Answer]:
        """Remove and return the queued results."""
        answers, self._answers = self._answers, []
        return answers
