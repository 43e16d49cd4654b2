"""Corrects moto's answers about clusters and node groups: settings that it forgets or invents."""

import base64
import json
import threading
from typing import Any, Final

from cryptography.hazmat.primitives.serialization import Encoding
from werkzeug.serving import generate_adhoc_ssl_pair
from werkzeug.wrappers import Request, Response

from stand_in import eks_versions
from stand_in.answers import sent

OK: Final = 200
# moto invents these where the request had none, and loses the last.
GROUP_SETTINGS: Final = ("remoteAccess", "diskSize", "taints", "updateConfig", "nodeRepairConfig")


class Memory:
    """The requests that created clusters and node groups."""

    def __init__(self) -> None:
        self._clusters: dict[str, dict[str, Any]] = {}
        self._groups: dict[tuple[str, str], dict[str, Any]] = {}
        certificate, _ = generate_adhoc_ssl_pair()
        self._authority = base64.b64encode(certificate.public_bytes(Encoding.PEM)).decode()
        self._status = "ACTIVE"
        self._described = threading.Event()

    def control(self, command: list[str]) -> Response:
        """A test's command. moto's clusters are otherwise active at once."""
        match command:
            case ["cluster-status", status]:
                self._status = status
                self._described.clear()
            case ["wait-for-describe-cluster"]:
                self._described.wait()
            case _:
                return Response(status=404)
        return Response()

    def intercept(self, request: Request) -> Response | None:
        """Handle the updates and validation that moto lacks; None passes the request to moto."""
        body = sent(request)
        match request.method, request.path.split("/")[2:]:
            case "POST", [] if not eks_versions.is_supported(body):
                return eks_versions.unsupported()
            case "POST", [name, "updates"]:
                return eks_versions.upgrade(self._clusters[name], body["version"])
            case "POST", [name, "update-config"]:
                self._clusters[name]["resourcesVpcConfig"] |= body.get("resourcesVpcConfig", {})
            case "POST", [name, "node-groups", group, "update-version"]:
                version = body.get("version", self._clusters[name]["version"])
                self._groups[name, group]["version"] = version
            case "GET", [_, "updates", _]:
                pass
            case _:
                return None
        return eks_versions.finished_update()

    def mend(self, request: Request, answer: Response) -> Response:
        """moto's answer, corrected to that of EKS."""
        if answer.status_code != OK or not (answer.mimetype or "").endswith("json"):
            return answer
        body = json.loads(answer.get_data() or b"{}")
        if cluster := body.get("cluster"):
            self._mend_cluster(request, cluster)
        if group := body.get("nodegroup"):
            self._mend_group(request, group)
        answer.set_data(json.dumps(body))
        return answer

    def _mend_cluster(self, request: Request, cluster: dict[str, Any]) -> None:
        name = cluster["name"]
        if request.method == "POST" and request.path == "/clusters":
            self._clusters[name] = {"version": eks_versions.DEFAULT} | sent(request)
        if request.method == "GET":
            cluster["status"] = self._status
            self._described.set()
        made = self._clusters.get(name, {})
        cluster["version"] = made["version"]
        # moto invents a public host name. This address is the mock's own and has no TLS, so
        # Kubernetes clients fail at once and never leave the machine.
        cluster["endpoint"] = f"https://{request.host}"
        cluster["certificateAuthority"] = {"data": self._authority}
        cluster["resourcesVpcConfig"] |= made["resourcesVpcConfig"]
        cluster["accessConfig"] = made.get("accessConfig") or {"authenticationMode": "CONFIG_MAP"}
        cluster["upgradePolicy"] = made.get("upgradePolicy") or {"supportType": "EXTENDED"}
        cluster["resourcesVpcConfig"] |= {
            "vpcId": "vpc-of-the-cluster",
            "clusterSecurityGroupId": "sg-of-the-cluster",
        }

    def _mend_group(self, request: Request, group: dict[str, Any]) -> None:
        key = (group["clusterName"], group["nodegroupName"])
        body = sent(request) if request.method == "POST" else {}
        if "nodegroupName" in body:
            self._groups[key] = body
        made = self._groups.get(key, {})
        for name in GROUP_SETTINGS:
            group.pop(name, None)
            if made.get(name):
                group[name] = made[name]
        cluster = self._clusters.get(key[0], {})
        group["version"] = made.get("version") or cluster.get("version") or group["version"]
