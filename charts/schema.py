"""`values.schema.json`, made from `values.yaml` and the comments in it.

A value's default says most: its type, and that a value which is empty by default may be empty, or
null. A value that may not be null has to be there, and an object takes no further keys. What else
is allowed stands above the key, before the description that helm-docs takes:
`# @schema {minimum: 1, maximum: 9}`. `ROOT` has the parts that belong to no single value.
Its `optional` list names the keys that may be absent, along with everything below them.
`retired` maps an object to a pattern of further keys that it accepts.
"""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import yaml

Schema = dict[str, Any]

DRAFT: Final = "http://json-schema.org/draft-07/schema#"
MARK: Final = "# @schema "
DESCRIPTION: Final = "# -- "
TYPES: Final = {
    "bool": "boolean",
    "int": "integer",
    "float": "number",
    "str": "string",
    "map": "object",
    "seq": "array",
    "null": "null",
}
ROOT: Final = """
title: Emporium chart values
# Keys added since the first release, which `helm upgrade --reuse-values` may omit:
optional: [upgrade, reads, requests.waiting, requests.purchaseRate, requests.purchaseRateBy,
  requests.refusalsMib, restock, simulate, tls.certManager, podSecurityContext, serviceAccount,
  frontend.autoscaling, frontend.service.externalTrafficPolicy, catalog.mode, order.mode,
  order.acknowledge, client.job.run, backup, ingress.paths, ingress.pathType, itemsOptions,
  monitoring.prometheusRule.failingPurchases, monitoring.prometheusRule.objective, clockReset,
  monitoring.prometheusRule.leaderChanges, monitoring.prometheusRule.failingRequests,
  monitoring.prometheusRule.slowDiskSeconds, monitoring.prometheusRule.fullRefusals,
  monitoring.prometheusRule.freeVolume, monitoring.prometheusRule.runbooks, zoneSpread,
  networkPolicy.dnsPorts, secrets.sellTokenGeneration, secrets.readTokenGeneration,
  secrets.tokenRotation, secrets.manageTokenGeneration, order.needsToken, priceDecimals, tls.mode,
  tls.plainHttp, tls.httpsBackend, ports.httpsOffset, client.syncJobs, archive, restore,
  httpRoute.paths, httpRoute.filters, httpRoute.timeouts, ingress.serversTransport,
  monitoring.prometheusRule.fullMemory, monitoring.prometheusRule.certificateDays, private,
  monitoring.traces, image.contentTags, acknowledge.noArchive, acknowledge.plainHttp,
  acknowledge.backupsInNamespace]
# Keys without an effect, which the stored values of earlier releases have:
retired: {monitoring: deprecatedMetrics, monitoring.prometheusRule: legacyAlertNames}
properties:
  global: {type: object, description: Set by Helm for subcharts; unused}
definitions:
  publicPort: {type: integer, minimum: 1, maximum: 15535, description: Public port; the
      internal and health ports are offset from it}
  threads: {type: integer, minimum: 4, maximum: 512}
  resources:
    type: [object, 'null']
    additionalProperties: false
    properties:
      requests:
        type: [object, 'null']
        additionalProperties:
          type: [string, number]
      limits:
        type: [object, 'null']
        additionalProperties:
          type: [string, number]
  times:
    type: object
    additionalProperties: false
    properties:
      periodSeconds: {type: integer, minimum: 1, maximum: 300}
      timeoutSeconds: {type: integer, minimum: 1, maximum: 300}
      failureThreshold: {type: integer, minimum: 1, maximum: 1000}
    required: [periodSeconds, timeoutSeconds, failureThreshold]
  groupSize:
    enum: [1, 3, 5]
    description: Number of replicas; 1 requires acknowledge.fewerThanThreeReplicas
  tolerations:
    type: [array, 'null']
    items:
      type: object
      additionalProperties: false
      properties:
        key: {type: string}
        operator:
          enum: [Exists, Equal]
        value: {type: string}
        effect:
          enum: [NoSchedule, PreferNoSchedule, NoExecute, '']
        tolerationSeconds: {type: integer}
  certificates:
    type: [array, 'null']
    items:
      type: object
      additionalProperties: false
      properties:
        hosts:
          type: array
          items: {type: string}
        secretName: {type: string}
  parents:
    type: [array, 'null']
    items:
      type: object
      properties:
        group: {type: string}
        kind: {type: string}
        namespace: {type: string}
        name: {type: string}
        sectionName: {type: string}
        port: {type: integer}
"""


class ValuesError(Exception):
    """`values.yaml` says too little or something else than it should; the text names the value."""


def generate(values: Path, definitions: Schema | None = None) -> str:
    """The schema's text, with further `definitions` for `$ref`. Raises ValuesError."""
    text = values.read_text("utf-8")
    root = yaml.safe_load(ROOT)
    root["definitions"] |= definitions or {}
    generator = Generator(text, root["definitions"], root.pop("optional"), root.pop("retired"))
    made = generator.object(yaml.compose(text), "")
    made["properties"] |= root.pop("properties")
    return json.dumps({"$schema": DRAFT} | root | made, indent=2) + "\n"


class Generator:
    """Goes through one file of values."""

    def __init__(
        self, text: str, definitions: Schema, optional: Sequence[str], retired: Mapping[str, str]
    ) -> None:
        """Of the file, and what `$ref` names."""
        self._lines = text.splitlines()
        self._definitions = definitions
        self._optional = tuple(f"{path}." for path in optional)
        self._retired = retired

    def object(self, node: yaml.MappingNode, path: str) -> Schema:
        """An object with just these keys."""
        properties, required = {}, []
        for key, value in node.value:
            name = f"{path}.{key.value}" if path else key.value
            properties[key.value] = self._value(value, self._comments(key.start_mark.line), name)
            if not (self._nullable(properties[key.value]) or f"{name}.".startswith(self._optional)):
                required.append(key.value)
        made: Schema = {"type": "object", "additionalProperties": False, "properties": properties}
        if path in self._retired:
            made["patternProperties"] = {f"^{self._retired[path]}$": {"type": "boolean"}}
        return made | {"required": required} if required else made

    def _value(self, node: yaml.Node, comments: list[str], name: str) -> Schema:
        """What its default says, and what its comments say besides or instead."""
        given: Schema = {}
        for comment in comments:
            if comment.startswith(MARK):
                given |= _parsed(comment.removeprefix(MARK), name)
        if "$ref" in given:
            return given
        described = _description(comments)
        made: Schema = {"description": described} if described else {}
        if "enum" not in given:
            made |= self._inferred(node, given, name)
        made |= given
        if made.get("type") == "integer" and not {"minimum", "maximum"} <= made.keys():
            raise ValuesError(f"{name} is an integer, so @schema must give a minimum and maximum")
        return made

    def _inferred(self, node: yaml.Node, given: Schema, name: str) -> Schema:
        kind = TYPES[node.tag.rpartition(":")[2]]
        if kind == "null":
            if "null" not in given.get("type", ()):
                raise ValuesError(f"{name} is null, so @schema must list its types, including null")
            return {}
        if kind == "object" and node.value and "additionalProperties" not in given:
            return self.object(node, name)
        of_texts: Schema = {
            "object": {"additionalProperties": {"type": "string"}},
            "array": {"items": {"type": "string"}},
        }.get(kind, {})
        return {"type": kind if node.value else [kind, "null"]} | of_texts

    def _nullable(self, schema: Schema) -> bool:
        if "$ref" in schema:
            return self._nullable(self._definitions[schema["$ref"].rpartition("/")[2]])
        return "null" in schema.get("type", ())

    def _comments(self, number: int) -> list[str]:
        """The comment lines straight above a line, without their indentation."""
        first = number
        while first and self._lines[first - 1].lstrip().startswith("#"):
            first -= 1
        return [line.strip() for line in self._lines[first:number]]


def _parsed(text: str, name: str) -> Schema:
    try:
        made = yaml.safe_load(text)
    except yaml.YAMLError as error:
        raise ValuesError(f"{name}: `{text}` is not valid YAML: {error}") from error
    if not isinstance(made, dict):
        raise ValuesError(f"{name}: `{text}` is not a mapping")
    return made


def _description(comments: list[str]) -> str:
    """What helm-docs takes, in one line; empty when there is none."""
    starts = [place for place, line in enumerate(comments) if line.startswith(DESCRIPTION)]
    if not starts:
        return ""
    first, *others = comments[starts[-1] :]
    return " ".join(
        [first.removeprefix(DESCRIPTION), *(line.removeprefix("# ") for line in others)]
    )
