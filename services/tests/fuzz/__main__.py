"""`python -m tests.fuzz --minutes N [--seed S] [--schemathesis PATH]`: a store of real processes is
asked what nobody would ask; half of the time by our own generator at every role, half by
schemathesis at the frontend.

No input may give a 5xx, leave a request without an answer, or a traceback in a log.
"""

import argparse
import http.client
import json
import random
import socket
import subprocess
import sys
import time
from pathlib import Path

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import Member
from tests.fuzz.questions import question
from tests.support.repository import ROOT

COUNTS = {"frontend": 1, "catalog": 3, "order": 3}
CHECKS = "not_a_server_error,content_type_conformance,response_schema_conformance"
ANSWER_S = 15.0
ITEMS = "".join(f"init,{number},100000,10,travel,Title {number}\n" for number in range(1, 20))


def fault_of(address: str, asked: bytes) -> str:
    """What is wrong with the answer; empty for nothing."""
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port)), timeout=ANSWER_S) as connection:
        connection.sendall(asked)
        connection.shutdown(socket.SHUT_WR)
        method = asked.lstrip(b"\r\n").partition(b" ")[0].decode("latin-1")
        response = http.client.HTTPResponse(connection, method=method)
        try:
            response.begin()
            body = response.read()
        except http.client.BadStatusLine:
            return ""  # what never became a request is closed in silence
        except (OSError, http.client.HTTPException) as error:
            return f"no answer: {error!r}"
    if response.status >= 500:
        return f"{response.status} {body[:300]!r}"
    if response.status >= 400 and method != "HEAD":
        document = json.loads(body)
        if document.get("definite") is not True:
            return f"not definite: {body[:300]!r}"
    return ""


def ask_all(members: list[Member], seed: int, until: float) -> list[str]:
    """Our own questions; the first faults."""
    faults: list[str] = []
    number = 0
    while time.monotonic() < until and len(faults) < 5:
        number += 1
        chance = random.Random(f"{seed}/{number}")
        member = chance.choice(members)
        asked = question(chance, member.role)
        fault = fault_of(member.address, asked)
        if fault:
            faults.append(
                f"seed {seed}, number {number}, {member.name}: {fault}\n    {asked[:2_000]!r}"
            )
    sys.stdout.write(f"own questions: {number}, faults: {len(faults)}\n")
    sys.stdout.flush()
    return faults


def schemathesis(program: str, frontend: str, seed: int, seconds: float, folder: Path) -> list[str]:
    """Questions after the OpenAPI document; what it keeps goes with the store's folder."""
    url = f"http://{frontend}/v1/openapi.json"
    words = [program, "run", url, "--url", f"http://{frontend}", "--checks", CHECKS]
    words += [
        "--max-time",
        f"{seconds:.0f}",
        "--seed",
        str(seed),
        "--exclude-path",
        "/v1/cluster/events",
    ]
    words += [
        "--request-timeout",
        f"{ANSWER_S:.0f}",
        "--suppress-health-check",
        "all",
        "--warnings",
        "off",
    ]
    done = subprocess.run(
        [str(Path(words[0]).absolute()), *words[1:], "--no-color"],
        check=False,
        timeout=2 * seconds + 120,
        cwd=folder,
    )
    return [f"schemathesis: exit code {done.returncode}"] if done.returncode else []


def main() -> int:
    """0 when nothing was found."""
    parser = argparse.ArgumentParser(prog="python -m tests.fuzz", description=__doc__)
    parser.add_argument("--minutes", type=float, default=1.0, help="how long in all (1)")
    parser.add_argument("--seed", type=int, default=1, help="of all that is chosen (1)")
    parser.add_argument("--schemathesis", default="", help="its program; none: our own alone")
    given = parser.parse_args()
    seconds = given.minutes * 60 / (2 if given.schemathesis else 1)
    faults: list[str] = []
    kept = ROOT / "output" / "fuzz-logs"
    with LocalCluster.fresh(COUNTS, items=ITEMS, faults=False, keep_logs=kept) as cluster:
        members = cluster.members()
        faults += ask_all(members, given.seed, time.monotonic() + seconds)
        frontend = next(each.address for each in members if each.role == "frontend")
        if given.schemathesis:
            faults += schemathesis(
                given.schemathesis, frontend, given.seed, seconds, cluster.folder.root.parent
            )
        logs = sorted(cluster.folder.root.rglob("*log*"))
        faults += [
            f"a traceback in {log.name}"
            for log in logs
            if log.is_file() and "Traceback" in log.read_text(errors="replace")
        ]
        faults += [f"{each.name} has ended" for each in cluster.members() if not each.pid]
    sys.stdout.write("".join(f"{fault}\n" for fault in faults))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
