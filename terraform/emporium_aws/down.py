"""Removes an environment. Each step may be interrupted, and all of it may be repeated.

1. Kubernetes deletes the resources that it created in AWS: releases, volumes, balancers.
2. Those that it left are deleted by their tags (`kubernetes_orphans`), and so are the images.
3. Terraform destroys its resources, after those that aren't in its state (`terraform_orphans`). If
   another resource was in the way, it does so once more.
4. Orphans that can only be found now are deleted; any resource that has the environment's tag
   after that is a failure that names it.
5. The bucket of the state is removed last.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from emporium_aws.cloud import Cloud
from emporium_aws.commands import Runner
from emporium_aws.e2e import NAMESPACE as E2E
from emporium_aws.kubernetes_orphans import KubernetesOrphans, refuse_another_cluster
from emporium_aws.settings import Settings
from emporium_aws.state import TAG as STATE_TAG
from emporium_aws.state import State, environment
from emporium_aws.store import NAMESPACE, Store
from emporium_aws.tagged import TaggedResources
from emporium_aws.terraform import Terraform
from emporium_aws.terraform_orphans import TerraformOrphans
from emporium_tools.errors import ProgramError, ToolError

GONE_S: Final = 300
"""How long Kubernetes may take to delete one kind of resource in AWS."""
ACTIVE: Final = "ACTIVE"
AGAIN: Final = (
    "run make aws-down again, then manually delete any resource that is still listed (use the"
    " Tag Editor in the AWS console)"
)
ANOTHER: Final = "wait for that run to finish, then run make aws-down again"


@dataclass(frozen=True, slots=True)
class Down:
    """Removes one environment."""

    runner: Runner
    settings: Settings
    state: State
    cloud: Cloud
    tagged: TaggedResources
    terraform_orphans: TerraformOrphans

    def run(self) -> None:
        """Remove everything. Raises ToolError that lists what is left, and ProgramError."""
        refuse_another_cluster(self.cloud, self.settings)
        bucket = self.state.exists(sample=True)
        with_state = bucket and self.state.ready(sample=True)
        cluster = self._empty_cluster()
        orphans = KubernetesOrphans.begin(self.cloud, self.settings, known=bucket or cluster)
        self.runner.step("Delete leftover Kubernetes resources and images")
        orphans.delete()
        orphans.delete_images()
        if with_state:
            self._destroy(orphans)
        self._verify()
        if self.settings.keep_state:
            self.runner.say("KEEP_STATE=1: keeping the state bucket")
        elif bucket or self.state.begun():
            self._remove_state(bucket=bucket)

    def delete_terraform_orphans(self, terraform: Terraform, orphans: KubernetesOrphans) -> None:
        """Delete the resources that aren't in Terraform's state; those of another run are in it.
        Raises ProgramError."""
        found = self.terraform_orphans.find()
        known = terraform.known()  # after `find`, which says why
        if self.terraform_orphans.delete_cluster(found.cluster - known):
            orphans.delete()  # the nodes' interfaces
        self.terraform_orphans.delete_of_ec2(found.of_ec2 - known)

    def _empty_cluster(self) -> bool:
        """Let Kubernetes delete its resources in AWS; whether there is a cluster. No failure here
        is fatal: a broken cluster has to be destroyed as well, and the deletion by tags finds its
        resources."""
        words = ("eks", "describe-cluster", "--name", self.settings.name)
        found: Any = self.cloud.find(*words, sample={"cluster": {"status": ACTIVE}})
        if found is None or found["cluster"]["status"] != ACTIVE:
            self.runner.say("The cluster is not running; skipping cleanup through Kubernetes")
            return found is not None
        self.runner.step("Let Kubernetes delete its volumes and load balancers")
        try:
            Store(self.runner, self.settings).reach(self.settings.name)
        except ToolError as error:
            self.runner.say(f"{error}\nContinuing; volumes and load balancers are deleted by tag")
            return True
        for namespace in (E2E, NAMESPACE):
            self._try_to(Store(self.runner, self.settings, namespace).uninstall)
        # Balancers first, while the controllers run, in every namespace: each would block the VPC.
        everywhere = ("--all-namespaces", f"--timeout={GONE_S}s")
        balancers = ("--field-selector", "spec.type=LoadBalancer")
        self._kubectl("delete", "ingresses.networking.k8s.io", "--all", *everywhere)
        self._kubectl("delete", "services", *balancers, *everywhere)
        self._kubectl("delete", "persistentvolumeclaims", "--all", *everywhere)
        # Claims are gone before their volumes, for which the driver still needs its pods.
        self._kubectl("delete", "persistentvolumes", "--all", f"--timeout={GONE_S}s")
        return True

    def _kubectl(self, *words: str) -> None:
        self._try_to(lambda: self.runner.work("kubectl", *words, timeout_s=2 * GONE_S))

    def _try_to(self, action: Callable[[], object]) -> None:
        """Run the action; a failure is printed and isn't fatal."""
        try:
            action()
        except ProgramError as error:
            self.runner.say(f"{error}\nSkipping this step")

    def _destroy(self, orphans: KubernetesOrphans) -> None:
        """Terraform's part. Raises ProgramError."""
        self.runner.step("Destroy the resources managed by Terraform")
        terraform = environment(self.runner, self.settings)
        self.state.connect(terraform)
        if self.settings.unlock:
            terraform.unlock(self.settings.unlock)
        self.delete_terraform_orphans(terraform, orphans)
        try:
            terraform.destroy()
        except ProgramError as error:
            if error.remedy:  # a lock: a repetition doesn't help
                raise
            self.runner.say(f"{error}\nDeleting orphaned resources and retrying")
            orphans.delete()
            orphans.delete_images()
            self.delete_terraform_orphans(terraform, orphans)
            terraform.destroy()
        if left := terraform.resources():
            raise ToolError(_left("in the Terraform state", left), AGAIN)
        self.runner.step("Delete remaining orphaned resources")
        orphans.delete()
        if left := self.tagged.find():
            if terraform.known():
                raise ToolError("a concurrent run created new resources", ANOTHER)
            self.terraform_orphans.delete_named(left)
        self.terraform_orphans.delete_alias(f"alias/{self.settings.name}")

    def _remove_state(self, *, bucket: bool) -> None:
        """Remove the bucket of the state and its key. Raises ToolError that lists what is left, and
        ProgramError."""
        self.state.remove(bucket=bucket)
        if left := self.tagged.find(STATE_TAG):
            self.terraform_orphans.delete_named(left)
        self.terraform_orphans.delete_alias(f"alias/{self.settings.name}-state", STATE_TAG)
        if left and (left := self.tagged.wait(STATE_TAG)):
            raise ToolError(_left("with the state bucket's tag", left), AGAIN)
        self.state.forget()

    def _verify(self) -> None:
        """No resource may have the tag any more. Raises ToolError that lists those that do."""
        self.runner.step("Check for remaining resources")
        if left := self.tagged.wait():
            raise ToolError(_left("with the environment's tag", left), AGAIN)


def _left(what: str, left: list[str]) -> str:
    return "\n".join(
        [f"resources remaining {what} ({len(left)}):", *(f"  {each}" for each in left)]
    )


def down(runner: Runner, settings: Settings, account: str) -> None:
    """Remove an environment in whatever state it is. Raises ToolError and ProgramError."""
    cloud = Cloud(runner)
    state = State(runner, settings, account)
    tagged, orphans = TaggedResources(cloud, settings), TerraformOrphans(cloud, settings)
    Down(runner, settings, state, cloud, tagged, orphans).run()
