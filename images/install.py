#!/usr/bin/env python3
"""Build the images, and install or upgrade a store on a Kubernetes cluster.

This is `make install`, with --load-only `make images-load`, and with --test-job `make test-job`. It
needs only Python's standard library, and validates the tools, the cluster and the values before it
builds.
"""

import argparse
import re
import shlex
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Self

sys.dont_write_bytecode = True

import build  # noqa: E402 - checks the Python version and extends the import path

# isort: split
from emporium_images._install import helm, loaders, preflight, runtimes, scenario_job  # noqa: E402
from emporium_images._install.rollout import Rollout, restore_log  # noqa: E402
from emporium_images._install.target import (  # noqa: E402
    Object,
    Target,
    current_context,
    node_platforms,
    usual_namespace,
)
from emporium_images.source import (  # noqa: E402
    REGISTRY,
    ROLES,
    USES,
    Source,
    content_tag,
    content_tags,
    read_source,
    scratch_directory,
)
from emporium_tools import _parallel, cache, signals  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402


@dataclass(frozen=True, slots=True)
class Images:
    """This checkout's images, and their way to a cluster's nodes: a registry or a loader."""

    source: Source
    platforms: Sequence[str]
    nodes: Sequence[Object]
    registry: str
    loader: loaders.Loader | None

    @classmethod
    def choose(cls, target: Target, registry: str, platforms: Sequence[str]) -> Self:
        """Inspect the cluster, and build nothing yet. Raises ToolError."""
        target.log_in()
        nodes = target.get("nodes") or []
        loader = None if registry else loaders.choose(target, nodes)
        platforms = platforms or node_platforms(nodes)
        if loader and len(platforms) > 1:
            problem = f"cannot load images for {' and '.join(platforms)}"
            raise ToolError(problem, loaders.USE_REGISTRY)
        if not platforms:
            print(
                "No nodes are visible. To choose the images' platforms, set PLATFORMS.", flush=True
            )
        source = replace(read_source(content_tag(platforms)), content_tags=content_tags(platforms))
        return cls(source, platforms, nodes, registry, loader)

    def checked_plan(self, target: Target, options: Sequence[str]) -> helm.Plan:
        """Plan an installation of these images. Raises ToolError if it would fail."""
        plan = helm.plan(target, self.registry or REGISTRY, self.source, options)
        preflight.check(target, plan.manifest, self.nodes, local=self.loader is not None)
        return plan

    def provide(self) -> None:
        """Load or push the images only under tags that name their content, so that no installed
        store changes. A registry may reject a tag that it has already. Raises ToolError."""
        if self.loader:
            _build_and_load(self.loader, self.source, self.platforms)
            return
        print(f"Looking for the images in {self.registry} ...", flush=True)
        tags = {
            use: tag
            for use, tag in self.source.content_tags.items()
            if not build.is_pushed(f"{self.registry}/{USES[use]}:{tag}")
        }
        if roles := [role for role in ROLES if role in map(USES.get, tags)]:
            build.push(
                roles, replace(self.source, content_tags=tags), self.registry, self.platforms
            )
            _require_unchanged(self.source, self.platforms)


def _install(
    target: Target,
    registry: str,
    platforms: Sequence[str],
    options: Sequence[str],
    *,
    load_only: bool,
) -> None:
    helm.check(options)
    images = Images.choose(target, registry, platforms)
    loader, platforms = images.loader, images.platforms
    source = replace(images.source, second_tag=read_source().version)  # for a plain `helm install`
    checked_plan = partial(images.checked_plan, target, options)
    if loader and load_only:
        with _parallel.pool() as pool:
            next_step = pool.submit(_next_step, checked_plan)
            _build_and_load(loader, source, platforms)
        print(f"\nThe nodes have the images. {next_step.result()}")
        return
    plan = checked_plan()
    if plan.is_new:
        print("This is a new release: it has no earlier values, only those in ARGS.", flush=True)
    if loader:
        _build_and_load(loader, source, platforms)
    else:
        _build_and_push(target, registry, source, platforms)
    began = time.monotonic()
    helm.upgrade(target, plan.command)
    for line in restore_log(target, time.monotonic() - began):
        print(line, flush=True)
    if plan.has_test:
        helm.smoke_test(target)
        print("\nThe store passed its test.")
    else:
        print("\nThe store was not tested, because client.smoke.enabled is false.")
    print(plan.how_to_open)


def _next_step(checked_plan: Callable[[], helm.Plan]) -> str:
    """What follows `make images-load`. A problem is only a warning, because the user's own Helm
    command may have another namespace or other values."""
    try:
        plan = checked_plan()
    except ToolError as error:
        print(f"WARNING: {error}", file=sys.stderr, flush=True)
        return f"However, the installation would fail:\n{error}"
    if plan.is_new:
        return (
            "If Helm waits for over a minute, stop it; `make install` shows why.\n"
            f"To install the store, run:\n  {shlex.join(plan.first_install)}"
        )
    return "The release exists already; `make install` upgrades or repairs it."


def _build_and_load(loader: loaders.Loader, source: Source, platforms: Sequence[str]) -> None:
    if _nodes_are_current(loader, source, platforms):
        _require_unchanged(source, platforms)
        print("Skipped the build and the load: every node has these images already.", flush=True)
        return
    with scratch_directory() as directory:
        archive = directory / f"emporium-{source.version}.tar"
        images = build.build(ROLES, source, archive, *platforms)
        _require_unchanged(source, platforms)
        print("Loading the images into the nodes ...", flush=True)
        loader.load(archive, list(images))


def _nodes_are_current(loader: loaders.Loader, source: Source, platforms: Sequence[str]) -> bool:
    """Whether every node has the images under each tag. The builder's IDs decide, because the tag
    does not cover the labels, or new content under the name of the base image."""
    roles = {name: role for role in ROLES for name in source.references(role)}
    loaded = runtimes.common_images(loader.runtimes, list(roles))
    if not loaded:
        return False
    built = build.image_ids(ROLES, source, *platforms)
    return all(built.get(role) in loaded[name] for name, role in roles.items())


def _build_and_push(
    target: Target, registry: str, source: Source, platforms: Sequence[str]
) -> None:
    """Push the images that the release does not have yet, or all if a pod cannot run."""
    installed = helm.installed_tags(target, registry)
    new = {use: tag for use, tag in source.content_tags.items() if installed.get(use) != tag}
    tags = new or (source.content_tags if Rollout(target).has_failures() else {})
    if not tags:
        print("The store already runs these images.", flush=True)
        return
    roles = [role for role in ROLES if role in map(USES.get, tags)]
    try:
        build.push(roles, replace(source, content_tags=tags), registry, platforms)
    except ToolError as error:
        if new:
            raise
        # A registry with immutable tags rejects a second push.
        print(f"WARNING: using the images that an earlier run pushed: {error}", file=sys.stderr)
    _require_unchanged(source, platforms)


def _require_unchanged(source: Source, platforms: Sequence[str]) -> None:
    """Otherwise the nodes would keep other code under this tag."""
    if content_tag(platforms) != source.version:
        raise ToolError("the source changed during the build", "repeat the command")


def checked_registry(text: str) -> str:
    """The value of REGISTRY, without a final slash. Raises ToolError."""
    registry = text.rstrip("/")
    if not re.fullmatch(r"([-\w.:\[\]]+(/[-a-z0-9._]+)+)?", registry):
        raise ToolError(f"REGISTRY must be HOST/PATH, with a lowercase path, not {registry!r}")
    return registry


def _read_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--context", default="", help="Kubeconfig context (default: the current).")
    parser.add_argument("--namespace", default="", help="Namespace (default: shop).")
    parser.add_argument("--release", default="shop", help="Helm release (default: shop).")
    parser.add_argument(
        "--registry",
        default="",
        help="Push to HOST/PATH (default: load the images into a local cluster).",
    )
    parser.add_argument(
        "--platforms",
        type=build.parse_platforms,
        default=[],
        help="Platforms to build (default: those of the nodes).",
    )
    parser.add_argument(
        "--load-only",
        action="store_true",
        help="Load the images into a local cluster, and install nothing (default: off).",
    )
    parser.add_argument(
        "--test-job",
        type=str.split,
        metavar="NAMES",
        help="Install nothing, and run the test Job with these scenarios, or if empty with those"
        " that fit the store (default: off).",
    )
    parser.add_argument("options", nargs="*", help="Options for `helm upgrade`, after `--`.")
    given = parser.parse_args(arguments)
    label = "lowercase letters, digits and inner hyphens"
    for name, pattern, allowed in (
        ("namespace", r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?|", f"1 to 63 {label}"),
        ("release", r"[a-z0-9]([-.a-z0-9]{0,51}[a-z0-9])?", f"1 to 53 {label} or dots"),
    ):
        if not re.fullmatch(pattern, value := vars(given)[name]):
            raise ToolError(f"{name.upper()} must be {allowed}, not {value!r}")
    given.registry = checked_registry(given.registry)
    if given.load_only and given.registry:
        raise ToolError(
            f"images are loaded without a registry, but REGISTRY is {given.registry!r}",
            "use `make install` or `make images-push` with that registry",
        )
    return given


def main(arguments: Sequence[str]) -> int:
    """The command line. Returns 0, 1 after an error, or 130 after an interrupt."""
    command = "install"
    try:
        given = _read_arguments(arguments)
        context = given.context or current_context()
        namespace = given.namespace or usual_namespace(context, given.release)
        names = (context, namespace, given.release)
        where = f"context {context}, namespace {namespace}, release {given.release}"
        lock = cache.only_one(
            f"install-{given.release}-{cache.key_of(*names)}",
            what=f"installing or testing the release {given.release}",
        )
        if given.test_job is not None:
            command = "test-job"
            print(f"Testing {where}", flush=True)
            with lock:
                scenario_job.run_job(Target(*names), given.test_job)
            return 0
        print(
            "Loading images for" if given.load_only else "Installing on",
            f"{where},",
            f"registry {given.registry}" if given.registry else "without a registry",
            flush=True,
        )
        with lock:
            _install(
                Target(*names),
                given.registry,
                given.platforms,
                given.options,
                load_only=given.load_only,
            )
    except ToolError as error:
        print(f"{command}: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print(f"{command}: interrupted; repeat the command to continue", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    signals.unwind()
    sys.exit(main(sys.argv[1:]))
