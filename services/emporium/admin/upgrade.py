"""Finalizes an upgrade through a frontend, for `emporium upgrade` and the chart's hook."""

import argparse
import os
import re
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final

from emporium.admin.ca_option import ADJACENT, add_ca_file, ca_file_of
from emporium.client import connection_errors, responses
from emporium.client._transports.tls import trusting
from emporium.client.http_client import Client
from emporium.client.responses import HttpAnswer
from emporium.core.contracts.messages.level_preparation import UNFINISHED
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.config.token_files import rejection_hint, token_to_send
from emporium.core.replication.feature_levels import levels
from emporium.local.errors import CommandLineError, LocalError

RETRY_S: Final = 1.0
MAX_WAIT_S: Final = 86_400
_STALLED_S: Final = 120.0  # how long to wait without progress
_MAX_LEVEL: Final = 1_000  # the frontend may be newer than this program
_FINALIZE: Final = "/v1/cluster/finalize"


class NotReadyError(LocalError):
    """The store cannot be finalized now, but a later attempt may succeed."""


class _UnfinishedError(NotReadyError):
    """The store has begun to finalize, and the next attempt continues."""


@dataclass(frozen=True, slots=True)
class Frontends:
    """The URLs of a store's frontends by name, and its operator token."""

    urls: Mapping[str, str]
    token: str
    token_file: str = ""  # for error messages

    def status(self) -> dict[str, Any]:
        """Fetch the store's feature level, and the processes that block the next level. Raises
        LocalError."""
        return self._request("GET", "/v1/cluster/upgrade")

    def finalize(
        self, wait_s: float, progress: Callable[[str], object], level: int | None = None
    ) -> dict[str, Any]:
        """Raise the feature level, retrying for `wait_s` seconds, and for as long as the store
        makes progress. With `level`, enable no other level. Raises LocalError."""
        deadline, shown = time.monotonic() + wait_s, ""
        stages: set[str] = set()
        while True:
            try:
                if level is not None:
                    # Check before each attempt, because a rollout may replace the frontends.
                    status = self.status()
                    if not (_needs_raising(status, level) or stages):
                        return status
                    _require_supported(status, level)
                return self._request("POST", _FINALIZE)
            except NotReadyError as error:
                if advanced := isinstance(error, _UnfinishedError) and str(error) not in stages:
                    stages.add(str(error))
                    deadline = max(deadline, time.monotonic() + _STALLED_S)
                if time.monotonic() + RETRY_S > deadline:
                    raise
                if shown != str(error):
                    progress(f"waiting: {error}")
                shown = str(error)
            if not advanced:
                time.sleep(RETRY_S)

    def responses_to(
        self, method: str, path: str, problems: list[str]
    ) -> Iterator[tuple[str, HttpAnswer]]:
        """Ask each frontend in turn, and yield its name and response. A frontend that is
        unreachable or fails is added to `problems` instead. Raises LocalError, for example for a
        rejected token."""
        for name, url in self.urls.items():
            with self._client(url) as client:
                response, reason = client.attempt(method, path)
            if reason.startswith(connection_errors.TLS_FAILED) and len(self.urls) == 1:
                raise NotReadyError(reason)  # a rollout may still replace the certificate
            if response is None:
                problems.append(f"{name} is unreachable ({reason})")
            elif path == _FINALIZE and (stage := _stage_of(response)):
                raise _UnfinishedError(stage, "repeat the command; see `emporium status`")
            elif response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                problems.append(f"{name}: {responses.describe(response)}")
            elif response.status == HTTPStatus.UNAUTHORIZED:
                hint = rejection_hint(self.token_file)
                raise LocalError(f"{name}: {responses.describe(response)}", hint)
            else:
                yield name, response

    def _request(self, method: str, path: str) -> dict[str, Any]:
        """Send a request to each frontend in turn, and return the response body of the first
        frontend that runs this release or a later release."""
        problems: list[str] = []
        for name, response in self.responses_to(method, path, problems):
            if response.body.get("supported_feature_level", 0) >= levels.NEWEST:
                return response.body
            if _is_from_older_release(response):
                problems.append(f"{name} is running an older release")
            elif responses.problem_of(response) == "upgrade-blocked":
                problems = [responses.detail_of(response)]
                break
            else:
                raise LocalError(f"{name}: {responses.describe(response)}", "check --url")
        raise NotReadyError(
            "; ".join(problems),
            "retry when every process is upgraded and healthy; see `emporium status`",
        )

    def _client(self, url: str) -> Client:
        try:
            return Client([url], token=self.token, direct=True)
        except ValueError as error:
            raise CommandLineError(str(error)) from None


def _is_from_older_release(response: HttpAnswer) -> bool:
    """Judge a response that does not report the newest level as supported. An older frontend's list
    of blockers is useless: a finalized store rejects it, so it sees every replica as down."""
    if responses.problem_of(response) == "upgrade-blocked":
        level = re.match(r"cannot enable feature level (\d+)", responses.detail_of(response))
        return level is not None and int(level[1]) < levels.NEWEST
    return "feature_level" in response.body


def _needs_raising(status: Mapping[str, Any], level: int) -> bool:
    if status["feature_level"] is None:
        raise NotReadyError("no catalog replica reports its feature level", "see `emporium status`")
    return bool(status["feature_level"] < level)


def _require_supported(status: Mapping[str, Any], level: int) -> None:
    """A frontend can only go straight to its newest level."""
    if (newest := status["supported_feature_level"]) != level:
        raise LocalError(
            f"cannot enable feature level {level}: the store is at level"
            f" {status['feature_level']}, and its release can only enable level {newest}",
            f"set upgrade.finalize to {newest}, which cannot be undone, or to false",
        )


def _stage_of(response: HttpAnswer) -> str:
    """How far an unfinished finalization has got. Empty for any other response, such as the timeout
    of a call to a replica."""
    stage, retry, _ = responses.detail_of(response).partition(UNFINISHED)
    return stage if retry and responses.problem_of(response) == "timed-out" else ""


def add_remote_options(parser: argparse.ArgumentParser) -> None:
    """Add `--url` and `--token-file`."""
    parser.add_argument(
        "--url", default="", help="URL of a frontend (default: the store in the data directory)"
    )
    parser.add_argument(
        "--token-file",
        metavar="FILE",
        default=os.environ.get("EMPORIUM_OPERATOR_TOKEN_FILE", ""),
        help="file with the operator token for --url (default: $EMPORIUM_OPERATOR_TOKEN_FILE)",
    )


def add_wait(parser: argparse.ArgumentParser) -> None:
    """Add `--wait`."""
    parser.add_argument(
        "--wait",
        type=whole_number(0, MAX_WAIT_S),
        default=0,
        metavar="SECONDS",
        help="how long to retry while a process is outdated or unreachable (default: 0)",
    )


def remote(arguments: argparse.Namespace) -> Frontends:
    """The frontend that `--url` and `--token-file` name. Raises CommandLineError."""
    path = arguments.token_file
    try:
        token = token_to_send(path) if path else ""
    except (OSError, UnicodeError) as error:
        raise CommandLineError(f"cannot read --token-file {path}: {error}") from None
    return Frontends({arguments.url: arguments.url}, token, path)


def summary(status: Mapping[str, Any]) -> str:
    """Describe the result of `status` or `finalize`."""
    level, newest = status["feature_level"], status["supported_feature_level"]
    if level == newest:
        return f"Feature level {level} is enabled. Releases without it cannot run in this store."
    reasons = {"Running an older release": status["outdated"], "Unreachable": status["unreachable"]}
    lines = [f"{reason}: {', '.join(names)}" for reason, names in reasons.items() if names]
    ready = "Run `emporium upgrade finalize` to enable it. This cannot be undone."
    first = f"The feature level is {level or 'unknown'}; this release supports level {newest}."
    return "\n".join([first, *(lines or [ready])])


def main(words: Sequence[str]) -> int:
    """Finalize the store at `--url`, and return the exit status."""
    parser = argparse.ArgumentParser(prog="emporium.admin.upgrade", description=__doc__)
    add_remote_options(parser)
    add_ca_file(parser, f"{ADJACENT} beside the token file")
    add_wait(parser)
    parser.add_argument(
        "--level",
        type=whole_number(levels.BASE, _MAX_LEVEL),
        help="feature level to enable, unless the store has reached it (default: the newest)",
    )
    arguments = parser.parse_args(words)
    if not arguments.url:
        parser.error("--url is required")
    try:
        frontends = remote(arguments)
        with trusting(ca_file_of(arguments, arguments.token_file)):
            print(summary(frontends.finalize(arguments.wait, print, arguments.level)))
    except LocalError as error:
        print(error, error.hint, sep="\n", file=sys.stderr)
        return error.exit_code
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
