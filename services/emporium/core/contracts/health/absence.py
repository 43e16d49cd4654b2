"""Why a process cannot connect to a peer, and what an operator should do about it.

The log, `/readyz` and the health report all use these texts. The last two are public, so the texts
name no address and quote no error.
"""

from collections.abc import Mapping
from enum import Enum


class Absence(Enum):
    """The step at which the attempts to connect fail."""

    NO_DNS = (
        "DNS does not respond",
        (
            "Check that the DNS server runs, and that no firewall blocks it. On Kubernetes, set the"
            " chart's networkPolicy.dnsPorts and networkPolicy.dnsTo to match the DNS pods."
        ),
    )
    UNRESOLVED = (
        "the host name does not resolve",
        (
            "Start the missing processes with their existing data; a Pending pod has no DNS name,"
            " and `kubectl describe pod` shows why it waits. If they run, check their addresses and"
            " the DNS server. On Kubernetes, correct the chart's networkPolicy.dnsPorts or"
            " clusterDomain. After a change of clusterDomain, delete the unready pods if they have"
            " persistent volumes."
        ),
    )
    NO_RESPONSE = (
        "connection attempts get no response",
        (
            "Check that the processes and their machines run, and that no firewall or NetworkPolicy"
            " blocks their internal ports."
        ),
    )
    REFUSED = (
        "connections are refused",
        (
            "Start the missing processes or pods with their existing data. If they already run,"
            " check their logs, their addresses and any firewall."
        ),
    )
    REJECTED = (
        "the handshake fails",
        (
            "The logs of both ends have the cause. Give all processes the same secret, edition and"
            " certificate authority."
        ),
    )

    def __init__(self, text: str, remedy: str) -> None:
        self.text, self.remedy = text, remedy


def explain(absent: Mapping[str, Absence]) -> str:
    """Describe the absent processes on one line, with the remedy for each cause."""
    return " ".join(
        f"Cannot reach {', '.join(names)}: {cause.text}. {cause.remedy}"
        for cause in Absence
        if (names := [name for name in absent if absent[name] is cause])
    )
