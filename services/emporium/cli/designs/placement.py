"""The nodes on which a design ran, and the parts of its document that need several machines."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from emporium.core.contracts.roles import GROUPS
from emporium.lab.report.document import DataTable

CLIENT: Final = "client"
Nodes = Mapping[str, Sequence[str]]
"""The nodes of each process, such as `order-2`, and of the `CLIENT`."""


@dataclass(slots=True)
class Placement:
    """The nodes during a design's tests, and during the measurement of each cache mode. `ec2` names
    the nodes that are EC2 instances."""

    tests: Nodes = field(default_factory=dict)
    measurements: dict[str, Nodes] = field(default_factory=dict)
    ec2: frozenset[str] = frozenset()

    def table(self) -> DataTable:
        """A row for each process."""
        columns = {"tests": self.tests} if self.tests else {}
        columns |= {f"measured with cache {mode}": each for mode, each in self.measurements.items()}
        processes = dict.fromkeys(process for nodes in columns.values() for process in nodes)
        rows = [
            [process, *(", ".join(nodes.get(process, ["-"])) for nodes in columns.values())]
            for process in processes
        ]
        return DataTable(["Process", *columns], rows)

    def are_apart(self, role: str = "") -> bool:
        """Whether the tests ran, and no two processes of the store, or of a role, shared a node."""
        used = [node for name, nodes in self._servers().items() if role in name for node in nodes]
        return bool(used) and len(set(used)) == len(used)

    def are_apart_on_ec2(self) -> bool:
        """Whether the tests ran with each process of the store on its own EC2 instance."""
        return self.are_apart() and all(map(self.ec2.issuperset, self._servers().values()))

    def groups_are_apart(self) -> bool:
        """Whether the tests ran with each group's replicas on different nodes."""
        return all(map(self.are_apart, GROUPS))

    def has_several_nodes(self) -> bool:
        """Whether the tests ran with the store on more than one node at a time."""
        return len({nodes[0] for nodes in self._servers().values() if len(nodes) == 1}) > 1

    def is_on_ec2(self) -> bool:
        """Whether there were measurements, and all ran on EC2 instances."""
        runs = self.measurements.values()
        used = {node for run in runs for nodes in run.values() for node in nodes}
        return bool(used) and used <= self.ec2

    def describe_clients(self) -> str:
        """A sentence that says where the clients ran."""
        where = "in a pod of the store's cluster" if self.table().rows else "on the store's machine"
        return f"The clients ran {where} instead, so no latency includes the Internet."

    def _servers(self) -> Nodes:
        return {name: nodes for name, nodes in self.tests.items() if name != CLIENT}


@dataclass(frozen=True, slots=True)
class OnMachines:
    """A `part` of a design's document that its steps cover only with a suitable placement. `needs`
    describes that placement, and `instead` what ran without it."""

    part: str
    is_covered: Callable[[Placement], bool]
    needs: str
    instead: Callable[[Placement], str] | None = None
