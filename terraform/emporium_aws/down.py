"""aws-down: destroys an environment. It succeeds when the state is empty."""

from emporium_aws import e2e
from emporium_aws.environment import Environment
from emporium_tools.errors import ToolError

DATA_MODULES = ("module.store", "module.backup")


def down(env: Environment) -> None:
    """Destroy the environment and its state bucket. Every step can be repeated."""
    options, runner = env.options, env.runner
    if env.resources or options.dry_run:
        _destroy(env)
    elif runner.aws("eks", "describe-cluster", f"--name={options.name}"):
        remedy = "run this target in the checkout that has its state (docs/operating/aws.md#state)"
        raise ToolError(f"cluster {options.name} exists, but this state is empty", remedy)
    if not options.keep_state and not options.dry_run:
        if env.state.uses_bucket():
            env.confirm(f"This deletes s3://{env.state.bucket}, which holds the state.")
            env.state.remove_bucket()
        env.place.unlink(missing_ok=True)
    _report_leftovers(env)
    if not options.dry_run:
        print(f"The state of {env.title} is empty.")


def _destroy(env: Environment) -> None:
    env.set_defaults({"api_allowed_cidrs": []} | env.inputs)
    env.set_defaults({"install_store": env.manages("module.store"), "check_account": False})
    keep_data = bool(env.evaluate("var.keep_data"))
    kept = "are kept and billed; to delete them, set keep_data = false in VARS"
    data = kept if keep_data else "are DELETED with all orders"
    env.confirm(f"This destroys {env.title}.\nAny volumes, backups and archives {data}.")
    env.options.yes = True
    destroy = ("destroy", "-auto-approve", "-lock-timeout=60s", *env.arguments)
    if env.manages(*DATA_MODULES):
        env.terraform(*destroy, *(f"-target={module}" for module in DATA_MODULES))
    if env.attributes("aws_eks_cluster") or env.options.dry_run:
        env.runner.require("kubectl")
        try:
            _empty_cluster(env, keep_data=keep_data)
        except ToolError as error:
            print(f"{error.problem}\nContinuing; volumes and load balancers may be left behind.")
    for repository in env.attributes("aws_ecr_repository"):
        if not repository["force_delete"]:
            env.runner.aws(
                "ecr", "delete-repository", "--force", "--repository-name", repository["id"]
            )
    env.terraform(*destroy, "-var=install_store=false")
    env.reload()
    if env.resources:
        raise ToolError("the state is not empty", "run `make aws-down` again")


def _empty_cluster(env: Environment, *, keep_data: bool) -> None:
    """Delete the load balancers and volumes of releases that Terraform does not manage."""
    env.connect()
    timeout = f"--timeout={max(env.options.patience, 1)}s"  # kubectl treats 0 as unlimited
    run, delete = env.runner.run, ("kubectl", "delete", "--ignore-not-found", timeout)
    run(*delete, "ingresses", "--all", "--all-namespaces")
    run(*delete, "services", "--field-selector=spec.type=LoadBalancer", "--all-namespaces")
    run(*delete, "namespace", e2e.NAMESPACE)
    if not keep_data:
        run(*delete, "namespace", "emporium")
        run(*delete, "persistentvolumeclaims", "--all", "--all-namespaces")
        run(*delete, "persistentvolumes", "--all")


def _report_leftovers(env: Environment) -> None:
    tag = f"--tag-filters=Key=emporium:environment,Values={env.options.name}"
    query = "--query=ResourceTagMappingList[].ResourceARN"
    try:
        if arns := env.runner.aws("resourcegroupstaggingapi", "get-resources", tag, query):
            print("AWS still lists these tagged resources:", *sorted(arns), sep="\n  ")
            print("The list includes recently deleted resources. Check it in the console later.")
    except ToolError as error:
        print(f"Could not look for leftover resources: {error}")
