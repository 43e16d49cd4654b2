"""Kubernetes versions and updates, following the EKS API reference."""

import uuid
from typing import Any, Final

from werkzeug.wrappers import Request, Response

from stand_in.answers import reply

DEFAULT: Final = "1.36"
STANDARD: Final = ("1.37", "1.36", "1.35")
EXTENDED: Final = ("1.34", "1.33")


def describe(request: Request) -> Response:
    """DescribeClusterVersions."""
    query = request.args
    versions: list[dict[str, Any]] = [
        {
            "clusterVersion": version,
            "clusterType": "eks",
            "defaultVersion": version == DEFAULT,
            "kubernetesPatchVersion": f"{version}.0",
            "versionStatus": "STANDARD_SUPPORT" if version in STANDARD else "EXTENDED_SUPPORT",
        }
        for version in (*STANDARD, *EXTENDED)
        if version in (query.getlist("clusterVersions") or [version])
    ]
    if query.get("defaultOnly") == "true":
        versions = [each for each in versions if each["defaultVersion"]]
    if status := query.get("versionStatus"):
        versions = [each for each in versions if each["versionStatus"] == status]
    return reply({"clusterVersions": versions})


def is_supported(cluster: dict[str, Any]) -> bool:
    """Whether CreateCluster accepts this combination of version and support type."""
    standard_only = cluster.get("upgradePolicy", {}).get("supportType") == "STANDARD"
    return cluster.get("version", DEFAULT) in (STANDARD if standard_only else STANDARD + EXTENDED)


def upgrade(cluster: dict[str, Any], version: str) -> Response:
    """UpdateClusterVersion, which advances exactly one minor version."""
    if version != f"1.{int(cluster['version'].removeprefix('1.')) + 1}":
        return unsupported()
    cluster["version"] = version
    return finished_update()


def finished_update() -> Response:
    """The response to an update request or to DescribeUpdate; updates finish immediately."""
    return reply({"update": {"id": str(uuid.uuid4()), "status": "Successful"}})


def unsupported() -> Response:
    """The error for a rejected version."""
    return reply({"message": "unsupported Kubernetes version"}, 400, "InvalidParameterException")
